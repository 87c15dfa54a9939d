/* Forked origins: shown, and decided about (node/core/forks/fork.h).
 *
 * A decision is an ordinary event, written to the aggregate gs.fork/ORIGIN: it travels to every region, and stays in
 * the history with who made it. */
#include "node/base/items.h"
#include "node/service/admin/decision.h"
#include "node/service/handlers.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

#include "node/core/forks/fork.h"
#include "node/model/command.h"
#include "node/model/render/render.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <sodium.h>
#include <stdio.h>
#include <string.h>

enum { BODY_DEPTH_MAX = 4, REASON_BYTES_MAX = 1024 };

/* What the body asks for. */
struct wish {
    struct gs_slice reason; /* a value */
    struct gs_slice keep;   /* text; empty: the lower hash */
    bool imports;
    struct gs_slice importer; /* text; empty: whoever has it */
};

static struct gs_command *ask(struct gs_request *request, struct gs_slice id, struct gs_slice importer) {
    struct gs_command *command = gs_step_command(request, GS_COMMAND_FORKS);
    command->request.forks.id = id;
    command->request.forks.importer = importer;
    command->request.forks.with_changes =
        gs_principal_has(request->principal, GS_SCOPE_EVENTS_READ) && !request->principal->limited;
    return command;
}

int gs_handle_list_forks(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_command *command = ask(request, (struct gs_slice){0}, (struct gs_slice){0});
    const struct gs_slice key = gs_query_text(request, "idempotencyKey");
    const struct gs_slice actor = gs_query_text(request, "actor");
    (void)response;
    struct gs_forks_request *wanted = &command->request.forks;
    wanted->offset = gs_query_uint(request, "offset");
    wanted->with_copies = gs_query_is(request, "allRegions", "true");
    wanted->has_key = key.bytes != NULL;
    gs_hash_idempotency_key(actor.bytes != NULL ? actor : request->principal->subject, key, wanted->key);
    wanted->subject = wanted->has_key ? (struct gs_slice){0} : actor;
    wanted->aggregate_type = gs_query_text(request, "aggregateType");
    wanted->aggregate_id = gs_query_text(request, "aggregateId");
    if (!wanted->with_changes && gs_forks_request_has_filter(wanted)) {
        return gs_problem_set(&fault->problem, GS_EFORBIDDEN, NULL,
                              "a search by actor or aggregate requires the scope events:read for all aggregates");
    }
    return gs_await_json(request, command);
}

/* The core takes an empty id as a request for all forks. */
static int check_id(struct gs_slice id, struct gs_fault *fault) {
    return id.length > 0 ? 0 : gs_fault_set(fault, GS_ENOTFOUND);
}

int gs_handle_get_fork(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice id = request->target.segments[1];
    int error = check_id(id, fault);
    (void)response;
    return error != 0 ? error : gs_await_json(request, ask(request, id, (struct gs_slice){0}));
}

int gs_handle_dismiss_lost_writes(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_command *command = ask(request, request->target.segments[1], (struct gs_slice){0});
    const int error = check_id(request->target.segments[1], fault);
    response->status = 204;
    command->request.forks.dismissed_seq = gs_query_uint(request, "through");
    return error != 0 ? error : gs_await_success(request, command, NULL);
}

/* Each member that is there must be a text, and one of ours. */
static int check_members(struct gs_slice body, struct gs_fault *fault) {
    static const char *const names[] = {"reason", "keep", "others", "importer"};
    uint32_t known = 0;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct gs_slice value = gs_map_get(body, names[i]);
        if (value.length > 0 && gs_item_text(value).length == 0) {
            char field[16];
            (void)snprintf(field, sizeof field, "/%s", names[i]);
            return gs_problem_set(&fault->problem, GS_EINVAL, field, "must be a non-empty string");
        }
        known += value.length > 0 ? 1 : 0;
    }
    return known == gs_items_of(body).left
               ? 0
               : gs_problem_set(&fault->problem, GS_EINVAL, "",
                                "only the members reason, keep, others and importer are allowed");
}

static int read_wish(struct gs_request *request, struct gs_arena *arena, struct wish *ret_wish,
                     struct gs_fault *fault) {
    struct gs_slice body;
    int error = gs_request_parse_body(request, BODY_DEPTH_MAX, arena, &body, fault);
    if (error != 0) {
        return error;
    }
    if (gs_value_kind(body) != GS_KIND_MAP) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "", "the body must be an object");
    }
    error = check_members(body, fault);
    if (error != 0) {
        return error;
    }
    struct gs_slice others = gs_item_text(gs_map_get(body, "others"));
    *ret_wish = (struct wish){.reason = gs_map_get(body, "reason"),
                              .keep = gs_item_text(gs_map_get(body, "keep")),
                              .imports = gs_slice_is(others, "import"),
                              .importer = gs_item_text(gs_map_get(body, "importer"))};
    size_t length = gs_item_text(ret_wish->reason).length;
    if (length == 0 || length > REASON_BYTES_MAX) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "/reason", "must have 1 to %d bytes", REASON_BYTES_MAX);
    }
    if (!ret_wish->imports && !gs_slice_is(others, "drop")) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "/others",
                              "must be import or drop: the action for the branch that is not kept");
    }
    if (!ret_wish->imports && ret_wish->importer.length > 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "/importer", "is allowed only with others: import");
    }
    return 0;
}

/* The branch that is kept: 0 or 1. */
static int choose_branch(const struct wish *wish, const struct gs_fork_choice *choice, int *ret_branch,
                         struct gs_fault *fault) {
    char hashes[2][2 * GS_HASH_SIZE + 1];
    for (int i = 0; i < 2; i++) {
        sodium_bin2hex(hashes[i], sizeof hashes[i], choice->branches[i].bytes, GS_HASH_SIZE);
        if (wish->keep.length > 0 && gs_slice_is(wish->keep, hashes[i])) {
            *ret_branch = i;
            return 0;
        }
    }
    *ret_branch = strcmp(hashes[0], hashes[1]) < 0 ? 0 : 1;
    return wish->keep.length == 0
               ? 0
               : gs_problem_set(&fault->problem, GS_EINVAL, "/keep", "must be %s or %s", hashes[0], hashes[1]);
}

/* No region has the other branch: it can neither be kept nor written again. */
static int choose_the_one(const struct wish *wish, const struct gs_fork_choice *choice, int *ret_branch,
                          struct gs_fault *fault) {
    char hash[2 * GS_HASH_SIZE + 1];
    *ret_branch = choice->here[1] ? 1 : 0;
    sodium_bin2hex(hash, sizeof hash, choice->branches[*ret_branch].bytes, GS_HASH_SIZE);
    if (wish->imports || !gs_slice_is(wish->keep, hash)) {
        return gs_problem_set(
            &fault->problem, GS_ENOTLOCATED, "",
            "no region has the other history: connect the machine that has it, or keep %s and drop the others", hash);
    }
    return 0;
}

static int choose_importer(const struct wish *wish, const struct gs_fork_choice *choice, int kept,
                           struct gs_fork_verdict *verdict, struct gs_fault *fault) {
    if (!wish->imports) {
        return 0;
    }
    if (wish->importer.length > 0) {
        if (!choice->importer_known) {
            return gs_problem_set(&fault->problem, GS_EINVAL, "/importer", "this region has no trusted key");
        }
        memcpy(verdict->importer, wish->importer.bytes, wish->importer.length);
        return 0;
    }
    const char *holder = choice->here[1 - kept] ? choice->region : choice->here[kept] ? choice->other_holder : "";
    if (holder[0] == '\0') {
        return gs_problem_set(
            &fault->problem, GS_EINVAL, "/importer",
            "name a region that has applied the branch that is not kept: this node has no record of such a region");
    }
    memcpy(verdict->importer, holder, strlen(holder));
    return 0;
}

static int make_verdict(const struct gs_fork_choice *choice, const struct wish *wish,
                        struct gs_fork_verdict *ret_verdict, struct gs_fault *fault) {
    int error = 0;
    int kept = 0;
    if (choice->decided) {
        error = gs_fault_set(fault, GS_EDECIDED);
    } else if (choice->alone) {
        error = choose_the_one(wish, choice, &kept, fault);
    } else if (!choice->located) {
        error = gs_fault_set(fault, GS_ENOTLOCATED);
    } else {
        error = choose_branch(wish, choice, &kept, fault);
    }
    struct gs_fork_verdict verdict = {.seq = choice->seq, .point = choice->point, .keep = choice->branches[kept]};
    if (error == 0) {
        error = choose_importer(wish, choice, kept, &verdict, fault);
    }
    *ret_verdict = verdict;
    return error;
}

static int write_decision(struct gs_request *request, struct gs_slice id, const struct wish *wish,
                          const struct gs_fork_verdict *verdict) {
    struct gs_buffer value = {0};
    gs_fork_verdict_write(verdict, &value);
    const struct gs_admin_decision decision = {.type = GS_FORK_TYPE,
                                               .id = id,
                                               .event_type = "gs.fork.decided",
                                               .member = "decision",
                                               .value = gs_slice_make(value.bytes, value.length),
                                               .reason = wish->reason};
    int error = gs_await_decision(request, &decision);
    gs_buffer_close(&value);
    return error;
}

static void answer(struct gs_slice id, const struct gs_fork_verdict *verdict, struct gs_buffer *out) {
    bool imports = verdict->importer[0] != '\0';
    gs_json_object(out, NULL);
    gs_json_slice(out, "origin", id);
    gs_json_uint(out, "pointSeq", verdict->seq);
    gs_json_hex(out, "keep", verdict->keep.bytes, GS_HASH_SIZE);
    gs_json_text(out, "others", imports ? "import" : "drop");
    if (imports) {
        gs_json_text(out, "importer", verdict->importer);
    }
    gs_json_end_object(out);
}

static int decide(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct wish *wish = request->state;
    struct gs_slice id = request->target.segments[1];
    struct gs_fork_verdict verdict = {0};
    int error = make_verdict(gs_step_result(request)->result.forks.choice, wish, &verdict, fault);
    if (error != 0) {
        return error;
    }
    response->status = 200;
    answer(id, &verdict, &response->body);
    return write_decision(request, id, wish, &verdict);
}

int gs_handle_decide_fork(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct wish *wish = gs_step_state(request, sizeof *wish, NULL);
    (void)response;
    int error = read_wish(request, &request->arena, wish, fault);
    error = error != 0 ? error : check_id(request->target.segments[1], fault);
    return error != 0 ? error
                      : gs_await_success(request, ask(request, request->target.segments[1], wish->importer), decide);
}
