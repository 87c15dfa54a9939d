/* What an operator decides for all regions: an event on one of the nodes' own aggregates, which no client may write. */
#ifndef GS_NODE_SERVICE_DECISION_H
#define GS_NODE_SERVICE_DECISION_H

#include "node/model/command.h"
#include "node/service/context.h"
#include "node/service/request/fault.h"

enum { GS_DECISION_BESIDE_MAX = 2 };

struct gs_admin_decision {
    const char *type;   /* of the aggregate */
    struct gs_slice id; /* of the aggregate; borrowed, as all slices here, during the call */
    const char *event_type;
    const char *member;    /* that the event sets … */
    struct gs_slice value; /* … to this, in canonical encoding; empty: the aggregate is deleted */
    struct {
        const char *member;    /* NULL, or another member, … */
        struct gs_slice value; /* … which the event sets to this; empty: it is taken away */
    } beside[GS_DECISION_BESIDE_MAX];
    struct gs_slice reason; /* set as the member `reason`: a text, in canonical encoding; empty: nobody gave one */
    struct gs_precondition precondition;
    bool keeps_definition; /* as in gs_write */
    uint32_t stored_in;    /* of a schema, as in gs_contradictions_result */
};

/* Writes the decision in the name of the request's subject, and waits until it is stored. Its slices are copied, and
 * its texts must be constants. A step may fill in the response first: a failure of the write replaces it. */
int gs_await_decision(struct gs_request *request, const struct gs_admin_decision *decision);

/* Has the core plan a change of the backend, writes it in the name of the request's subject, and waits until it is
 * stored. What `plan` points to must outlive the wait. */
int gs_await_plan(struct gs_request *request, const struct gs_backend_request *plan);

#endif
