/* Tickets: a token for those who cannot send a header, as browsers that open a WebSocket.
 *
 * A ticket stands for a token that was good when it was written, for GS_TICKET_MS, once. Any thread may call. */
#ifndef GS_NODE_SERVICE_TICKETS_H
#define GS_NODE_SERVICE_TICKETS_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

struct gs_tickets;

enum { GS_TICKET_MS = 30000, GS_TICKET_SIZE = 33, GS_TICKETS_MAX = 16384, GS_PLAYER_TICKETS_MAX = 8 };

/* NULL when out of memory; NULL may be freed. */
struct gs_tickets *gs_tickets_new(void);
void gs_tickets_free(struct gs_tickets *tickets);

/* `player` is the subject of a player token, and otherwise empty. GS_ERATE: the player has too many unused tickets.
 * GS_EOVERLOADED: all tickets, or the share of players, are unused. GS_ENOMEM. */
int gs_tickets_write(struct gs_tickets *tickets, struct gs_slice token, struct gs_slice player,
                     char ret_ticket[GS_TICKET_SIZE], struct gs_problem *problem);
/* Appends the ticket's token; it is used up then. False: there is no such ticket. */
bool gs_tickets_take(struct gs_tickets *tickets, struct gs_slice ticket, struct gs_buffer *ret_token);

#endif
