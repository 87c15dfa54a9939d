/* Tickets authenticate clients that cannot send a header, such as browsers that open a WebSocket.
 *
 * A ticket represents a token that was valid when the ticket was issued. It can be used once, within GS_TICKET_MS. Any
 * thread may call these functions. */
#ifndef GS_NODE_SERVICE_TICKETS_H
#define GS_NODE_SERVICE_TICKETS_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

struct gs_tickets;

enum { GS_TICKET_MS = 30000, GS_TICKET_SIZE = 33, GS_TICKETS_MAX = 16384, GS_PLAYER_TICKETS_MAX = 8 };

/* gs_tickets_free accepts NULL. */
struct gs_tickets *gs_tickets_new(void);
void gs_tickets_free(struct gs_tickets *tickets);

/* Issues a ticket. `player` is the subject of a player token, and otherwise empty. Returns GS_ERATE if the player has
 * too many unused tickets, or GS_EOVERLOADED if unused tickets fill the table or the players' share of it. */
int gs_tickets_write(struct gs_tickets *tickets, struct gs_slice token, struct gs_slice player,
                     char ret_ticket[GS_TICKET_SIZE], struct gs_problem *problem);
/* Consumes the ticket and appends its token. Returns false if there is no such ticket. */
bool gs_tickets_take(struct gs_tickets *tickets, struct gs_slice ticket, struct gs_buffer *ret_token);

#endif
