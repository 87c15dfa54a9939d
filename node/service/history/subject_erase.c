/* POST /subjects/{subject}/erase: takes the data and metadata of a subject's events out of this region's log while it
 * runs (node/history/erase.h), a piece of the log at a time.
 *
 * A request reads a bounded number of candidate records, has the store's thread rewrite those that hold something of
 * the subject, and says where the next one goes on: between two of them everything else goes on, too. The last one sees
 * to it that what was taken out is gone from the engine's files.
 *
 * The first request can also write the event that hides the actor in all regions (node/model/actor.h). */
#include "node/service/actions/failures.h"
#include "node/service/admin/decision.h"
#include "node/service/handlers.h"
#include "node/service/history/look.h"
#include "node/service/history/subject.h"
#include "node/service/request/members.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

#include "gossip/actor.h"
#include "node/base/clock.h"
#include "node/history/erase.h"
#include "node/model/actor.h"
#include "node/store/log/rewrite.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <inttypes.h>

enum {
    BODY_DEPTH_MAX = 4,
    RECORDS_MAX = 10000,             /* looked through by one request … */
    REWRITE_BYTES_MAX = 1024 * 1024, /* … and rewritten */
    SCRUB_TRIES = 100,
    SCRUB_PAUSE_MS = 20
};

struct piece {
    struct gs_slice subject;
    bool hides_actor;
    uint32_t scrub_tries;
    uint64_t position; /* the next record to be looked at */
    uint64_t last;     /* of the log */
    struct gs_erasable found;
    uint64_t records;          /* to be rewritten */
    struct gs_buffer rewrites; /* owned until they are handed over */
};

static int read_hide_actor(const struct gs_request *request, struct gs_slice value, struct piece *piece,
                           struct gs_problem *problem) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    piece->hides_actor = value.bytes != NULL ? gs_read_bool(&reader) : gs_actor_is_player(piece->subject);
    if (value.bytes != NULL && reader.error != 0) {
        return gs_problem_set(problem, GS_EINVAL, "/hideActor", "must be true or false");
    }
    if (piece->hides_actor && gs_actor_has_name(request->principal->subject, piece->subject)) {
        return gs_problem_set(problem, GS_EINVAL, "/hideActor", "a subject cannot hide its own actions");
    }
    return 0;
}

/* {"cursor"?: "POSITION", "hideActor"?: BOOLEAN} */
static int read_body(struct gs_request *request, struct piece *piece, struct gs_fault *fault) {
    static const char *const names[] = {"cursor", "hideActor"};
    struct gs_arena arena = {0};
    struct gs_slice body;
    struct gs_slice members[2] = {{0}};
    struct gs_reader reader;
    int error = gs_request_parse_body(request, BODY_DEPTH_MAX, &arena, &body, fault);
    if (error == 0) {
        error = gs_members_read(body, "", names, 2, members, &fault->problem);
    }
    const struct gs_slice cursor = members[0];
    error = error != 0 ? error : read_hide_actor(request, members[1], piece, &fault->problem);
    piece->hides_actor = piece->hides_actor && cursor.bytes == NULL;
    piece->position = 1;
    if (error == 0 && cursor.bytes != NULL) {
        gs_reader_init(&reader, cursor.bytes, cursor.length);
        bool ok = gs_value_kind(cursor) == GS_KIND_STR &&
                  gs_digits_parse(gs_read_str(&reader, SIZE_MAX), &piece->position) && piece->position > 0;
        error =
            ok ? 0 : gs_problem_set(&fault->problem, GS_EINVAL, "/cursor", "is not a cursor returned by an erasure");
    }
    gs_arena_close(&arena);
    return error;
}

static int look_at(struct gs_history_reader *reader, struct gs_slice subject, struct piece *piece,
                   struct gs_buffer *record, struct gs_buffer *rewritten) {
    struct gs_erasable found;
    record->length = rewritten->length = 0;
    int error = reader->methods->record(reader, piece->position, record);
    if (error == GS_ENOTFOUND) { /* it is gone with the oldest ones */
        piece->position++;
        return 0;
    }
    if (error == 0) {
        error = gs_erase_from_record(gs_slice_make(record->bytes, record->length), subject, rewritten, &found);
    }
    if (error == 0) {
        piece->found.events += found.events;
        piece->found.with_data += found.with_data;
        if (found.with_data > 0) {
            gs_store_rewrite_add(&piece->rewrites, piece->position, gs_slice_make(rewritten->bytes, rewritten->length));
            piece->records++;
        }
        piece->position++;
    }
    return error != 0 ? error : piece->rewrites.failed;
}

/* Records that hold something of the subject, without it. */
static int look_through(struct gs_request *request, struct gs_slice subject, struct piece *piece,
                        struct gs_fault *fault) {
    struct gs_look look = {0};
    struct gs_buffer record = {0};
    struct gs_buffer rewritten = {0};
    struct gs_subject_search search = {0};
    int error = gs_look_open(request, &look, fault);
    error = error != 0 ? error : gs_subject_search_begin(request, &look, subject, &search);
    piece->last = search.last;
    piece->position = gs_subject_search_next(&search, piece->position);
    for (uint32_t i = 0; error == 0 && i < RECORDS_MAX && piece->position <= piece->last &&
                         piece->rewrites.length < REWRITE_BYTES_MAX && (i == 0 || gs_subject_search_has_time(&search));
         i++) {
        error = look_at(look.past.reader, subject, piece, &record, &rewritten);
        piece->position = gs_subject_search_next(&search, piece->position);
    }
    gs_buffer_close(&record);
    gs_buffer_close(&rewritten);
    gs_look_close(&look);
    return error == 0 || fault->problem.code != 0 ? error : gs_fault_set(fault, error);
}

static void write_answer(struct gs_slice subject, const struct piece *piece, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_slice(out, "subject", subject);
    gs_json_bool(out, "actorHidden", piece->hides_actor);
    gs_json_uint(out, "events", piece->found.events);
    gs_json_uint(out, "erased", piece->found.with_data);
    gs_json_uint(out, "records", piece->records);
    gs_json_uint(out, "lookedThrough", piece->position - 1);
    gs_json_uint(out, "of", piece->last);
    if (piece->position <= piece->last) {
        gs_json_format(out, "next", "%" PRIu64, piece->position);
    } else {
        gs_json_null(out, "next");
    }
    gs_json_end_object(out);
}

static int rewrite(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

/* A reader of history may hold the old pages for a moment, so scrubbing is retried. */
static int after_rewrite(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct piece *piece = request->state;
    struct gs_command *command = gs_step_result(request);
    int error = command->error;
    bool scrubbed = command->request.rewrite.subject.length > 0;
    gs_command_free(command);
    if (scrubbed && error == GS_EBUSY && ++piece->scrub_tries < SCRUB_TRIES) {
        return gs_await_timer(request, SCRUB_PAUSE_MS, rewrite);
    }
    if (error == 0) {
        return scrubbed ? 0 : rewrite(request, response, fault);
    }
    /* GS_EINVAL: another erasure came first. In either case, a repeated request continues from there. */
    return gs_fault_set(fault, error == GS_EBUSY || error == GS_EINVAL ? GS_EOVERLOADED : error);
}

/* Hands the store the rewritten records; once there are none, and the log has ended, has it scrub its files. */
static int rewrite(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct piece *piece = request->state;
    (void)response;
    if (piece->rewrites.length == 0 && piece->position <= piece->last) {
        return 0;
    }
    struct gs_command *command = gs_command_new(GS_COMMAND_REWRITE);
    if (command == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    command->request.rewrite.subject = piece->rewrites.length == 0 ? piece->subject : (struct gs_slice){0};
    gs_store_rewrite_take(&piece->rewrites, &command->request.rewrite.records);
    return gs_await_command(request, command, after_rewrite);
}

static int read_log(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct piece *piece = request->state;
    int error = look_through(request, piece->subject, piece, fault);
    if (error != 0) {
        return error;
    }
    response->status = 200; /* unless the rewrite fails */
    write_answer(piece->subject, piece, &response->body);
    return rewrite(request, response, fault);
}

static int scan_log(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_look(request, read_log);
}

/* The writes that a suspension has lost are not in the log. */
static int erase_lost_writes(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct piece *piece = request->state;
    struct gs_command *command = gs_step_command(request, GS_COMMAND_FORKS);
    (void)response, (void)fault;
    if (command != NULL) {
        command->request.forks = (struct gs_forks_request){.subject = piece->subject, .erases_subject = true};
    }
    return gs_await_success(request, command, scan_log);
}

int gs_await_subject_erasure(struct gs_request *request, struct gs_slice subject) {
    if (gs_actor_has_name(request->principal->subject, subject)) {
        return gs_problem_set(&request->fault.problem, GS_EINVAL, "subject",
                              "a subject cannot erase itself; use the token of another subject");
    }
    const struct gs_actor_id id = gs_actor_id_from_name(subject);
    struct gs_buffer now = {0};
    gs_write_uint(&now, gs_wall_ms());
    const struct gs_admin_decision decision = {.type = GS_ERASED_SUBJECT_TYPE,
                                               .id = gs_actor_id_text(&id),
                                               .event_type = "gs.erase_subject",
                                               .member = "at",
                                               .value = gs_slice_make(now.bytes, now.length)};
    const int result = gs_await_decision(request, &decision);
    gs_buffer_close(&now);
    return result;
}

static void close_piece(void *state) {
    gs_buffer_close(&((struct piece *)state)->rewrites);
}

int gs_handle_erase_subject(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct piece *piece = gs_step_state(request, sizeof *piece, close_piece);
    if (piece == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    int error = gs_subject_read(request, &piece->subject, fault);
    error = error != 0 ? error : read_body(request, piece, fault);
    if (error != 0) {
        return error;
    }
    const struct gs_actor_id id = gs_actor_id_from_name(piece->subject);
    gs_service_erase_calls(request->service, gs_actor_id_text(&id));
    if (piece->hides_actor) {
        gs_step_push(request, erase_lost_writes);
        return gs_await_subject_erasure(request, piece->subject);
    }
    return piece->position == 1 ? erase_lost_writes(request, response, fault) : scan_log(request, response, fault);
}

enum gs_subject_erasure gs_subject_erasure_status(const struct gs_request *request, struct gs_slice subject) {
    return gs_erased_subject_status(gs_gateway_erased(request->service->gateway), gs_actor_id_from_name(subject), NULL);
}

int gs_handle_get_subject_erasure(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice subject;
    const int error = gs_subject_read(request, &subject, fault);
    if (error != 0) {
        return error;
    }
    const enum gs_subject_erasure status = gs_subject_erasure_status(request, subject);
    if (status == GS_SUBJECT_NOT_ERASED) {
        return gs_problem_set(&fault->problem, GS_ENOTFOUND, NULL,
                              "this region has received no erasure of that subject");
    }
    response->status = 200;
    gs_json_object(&response->body, NULL);
    gs_json_slice(&response->body, "subject", subject);
    gs_json_text(&response->body, "region", request->service->region);
    gs_json_text(&response->body, "status", status == GS_SUBJECT_ERASURE_COMPLETED ? "completed" : "running");
    gs_json_end_object(&response->body);
    return 0;
}
