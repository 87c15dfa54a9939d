/* The aggregates that the body of a request names, found before its handler runs. */
#ifndef GS_NODE_SERVICE_REQUEST_BODY_NAMES_H
#define GS_NODE_SERVICE_REQUEST_BODY_NAMES_H

#include "node/service/request/request.h"

enum gs_body_kind { GS_BODY_EVENTS /* POST /events */, GS_BODY_READ /* POST /state/read */ };

/* Receives a valid type and id, which live in the request's arena. A non-zero result ends the walk. */
typedef void (*gs_body_name_fn)(void *context, struct gs_slice type, struct gs_slice id);

/* Calls `visit` for each aggregate that request->body names, in order, decoded as the handler decodes it. The parsed
 * body stays in request->parsed, where the handler reuses it. Invalid names and an invalid body are skipped, because
 * the handler reports them. If the node is to choose a new aggregate's id, the requested `prefix` is visited as the id,
 * provided that it determines the shard. */
void gs_body_names_visit(struct gs_request *request, enum gs_body_kind kind, gs_body_name_fn visit, void *context);

#endif
