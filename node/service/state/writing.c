#include "node/service/state/writing.h"

#include "node/base/items.h"
#include "node/model/internal_types.h"
#include "node/model/render/render.h"
#include "node/service/access/audit.h"
#include "node/service/access/causal.h"
#include "node/service/access/retry.h"
#include "node/service/request/members.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/request/view.h"
#include "node/service/route.h"
#include "node/service/state/home.h"
#include "node/service/state/new_ids.h"

#include <globalstate/json.h>

#include <inttypes.h>
#include <sodium.h>
#include <string.h>

/* The request hash is taken as it was recorded, with any salt, so the original client's retry matches it. */
static bool read_repeat_key(struct gs_slice key, struct gs_idempotency *ret_idempotency) {
    const size_t start = strlen(GS_REPEAT_KEY_PREFIX);
    struct gs_idempotency lost = {.present = true};
    uint8_t bytes[sizeof lost.key + sizeof lost.request + sizeof lost.item];
    if (key.length != start + 2 * sizeof bytes || memcmp(key.bytes, GS_REPEAT_KEY_PREFIX, start) != 0 ||
        sodium_hex2bin(bytes, sizeof bytes, (const char *)key.bytes + start, 2 * sizeof bytes, NULL, NULL, NULL) != 0) {
        return false;
    }
    memcpy(lost.key, bytes, sizeof lost.key);
    memcpy(lost.request, bytes + sizeof lost.key, sizeof lost.request);
    for (size_t i = sizeof lost.key + sizeof lost.request; i < sizeof bytes; i++) {
        lost.item = lost.item << 8 | bytes[i];
    }
    *ret_idempotency = lost;
    return true;
}

/* Such a key acts in the name of another subject, and stands for one event. */
static int admit_repeat_key(const struct gs_request *request, uint32_t item, struct gs_fault *fault) {
    if (!gs_principal_has(request->principal, GS_SCOPE_ADMIN) || request->principal->limited) {
        return gs_problem_set(&fault->problem, GS_EFORBIDDEN, NULL,
                              "the repeatKey of a lost write requires the scope admin for all aggregates");
    }
    return item == 0 ? 0
                     : gs_problem_set(&fault->problem, GS_EINVAL, "Idempotency-Key",
                                      "the repeatKey of a lost write is valid only for the first event of a request");
}

int gs_request_idempotency(const struct gs_request *request, uint32_t item, struct gs_slice value,
                           struct gs_idempotency *ret_idempotency, struct gs_fault *fault) {
    struct gs_slice key;
    int error = gs_request_header(request, "Idempotency-Key", &key, fault);
    if (error != 0 || key.bytes == NULL) {
        return error;
    }
    bool ok = key.length >= 1 && key.length <= GS_IDEMPOTENCY_KEY_MAX;
    for (size_t i = 0; ok && i < key.length; i++) {
        ok = key.bytes[i] > ' ' && key.bytes[i] < 0x7f;
    }
    if (!ok) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "Idempotency-Key", "must be 1 to %d visible ASCII characters",
                              GS_IDEMPOTENCY_KEY_MAX);
    }
    if (read_repeat_key(key, ret_idempotency)) {
        return admit_repeat_key(request, item, fault);
    }
    struct gs_slice subject = request->principal->subject;
    struct gs_idempotency idempotency = {.present = true, .item = item, .has_salt = true};
    static const uint8_t public_key[crypto_shorthash_siphashx24_KEYBYTES]; /* the hash only shortens the key */
    crypto_shorthash_siphashx24(idempotency.salt, key.bytes, key.length, public_key);
    gs_hash_idempotency_key(subject, key, idempotency.key);
    gs_hash16("gs-request-v1", value.bytes, value.length, "", 0, idempotency.request);
    *ret_idempotency = idempotency;
    return 0;
}

/* An opaque tag in quotes, without other quotes inside (RFC 9110 section 8.8.3). */
static bool etag_valid(struct gs_slice tag) {
    if (tag.length < 2 || tag.bytes[0] != '"' || tag.bytes[tag.length - 1] != '"') {
        return false;
    }
    for (size_t i = 1; i + 1 < tag.length; i++) {
        if (tag.bytes[i] == '"' || tag.bytes[i] <= ' ') {
            return false;
        }
    }
    return true;
}

/* True if this is a tag of the state that `etag` names. The name may be followed by a dot and a causal context, which
 * the tags of volatile aggregates lack. */
static bool tag_names(struct gs_slice tag, const char *etag) {
    size_t length = GS_ETAG_SIZE - 2;
    return tag.length > length && memcmp(tag.bytes, etag, length) == 0 &&
           (tag.bytes[length] == '"' || tag.bytes[length] == '.');
}

void gs_etag_name(struct gs_slice tag, char ret_etag[GS_ETAG_SIZE]) {
    size_t length = GS_ETAG_SIZE - 2;
    bool ours = tag.length > length && (tag.bytes[length] == '"' || tag.bytes[length] == '.');
    snprintf(ret_etag, GS_ETAG_SIZE, "%.*s\"", ours ? (int)length : 2, ours ? (const char *)tag.bytes : "\"?");
}

static void strip_weak(struct gs_slice *tag) {
    if (tag->length >= 2 && tag->bytes[0] == 'W' && tag->bytes[1] == '/') {
        *tag = gs_slice_make(tag->bytes + 2, tag->length - 2);
    }
}

/* If-Match with several tags. The core compares only one: the tag that the aggregate has now, or else the first. */
struct tag_choice {
    struct gs_slice type, id;
    struct gs_slice list;
    struct gs_precondition *precondition;
};

static int choose_tag(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct tag_choice *choice = request->state;
    struct gs_slice list = choice->list;
    struct gs_slice tag;
    const int error = fault->problem.code;
    (void)response;
    if (error != 0) { /* a retry gets its result even if the client can no longer read the aggregate */
        return (error == GS_EACCESS || error == GS_EERASED) && gs_retry_is_possible(request) ? 0 : error;
    }
    while (gs_slice_next(&list, ',', &tag)) {
        if (request->view->exists && tag_names(tag, request->view->etag)) {
            gs_etag_name(tag, choice->precondition->etag);
        }
    }
    return 0;
}

/* An unreachable home is ignored here: the core rejects the write for it, unless the write is a retry. */
static int read_current_tag(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct tag_choice *choice = request->state;
    (void)response, (void)fault;
    gs_step_catch(request, choose_tag);
    return gs_await_view(request, choice->type, choice->id, NULL, NULL);
}

/* A tag that cannot be ours (another length, or weak: If-Match compares strongly) never matches; the core is asked
 * nevertheless, for the current version that goes into the refusal. */
static int read_if_match(struct gs_slice list, struct gs_precondition *precondition, struct gs_fault *fault) {
    if (gs_slice_is(list, "*")) {
        precondition->must_exist = true;
        return 0;
    }
    struct gs_slice rest = list;
    struct gs_slice value = {0};
    while (gs_slice_next(&rest, ',', &value)) {
        strip_weak(&value);
        if (!etag_valid(value)) {
            return gs_problem_set(&fault->problem, GS_EINVAL, "If-Match", "must be * or entity tags");
        }
    }
    (void)gs_slice_next(&list, ',', &value);
    precondition->has_etag = true;
    gs_etag_name(value, precondition->etag);
    return 0;
}

int gs_await_precondition(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                          struct gs_precondition *ret_precondition, gs_step_fn next) {
    struct gs_fault *fault = &request->fault;
    struct gs_precondition precondition = {0};
    struct gs_slice match = {0};
    struct gs_slice none_match = {0};
    int error = gs_request_header(request, "If-Match", &match, fault);
    if (error == 0) {
        error = gs_request_header(request, "If-None-Match", &none_match, fault);
    }
    if (error == 0 && match.bytes != NULL) {
        error = read_if_match(match, &precondition, fault);
    }
    if (error == 0 && none_match.bytes != NULL) {
        precondition.must_not_exist = gs_slice_is(none_match, "*");
        if (!precondition.must_not_exist) {
            error = gs_problem_set(&fault->problem, GS_EINVAL, "If-None-Match", "must be * on a write");
        }
    }
    if (error != 0) {
        return error;
    }
    *ret_precondition = precondition;
    if (!precondition.has_etag || memchr(match.bytes, ',', match.length) == NULL) {
        return gs_step_then(request, next);
    }
    gs_step_push(request, next);
    struct tag_choice *choice = gs_step_state(request, sizeof *choice, NULL);
    *choice = (struct tag_choice){.type = type, .id = id, .list = match, .precondition = ret_precondition};
    gs_step_catch(request, read_current_tag);
    return gs_await_newest(request, type, id, NULL);
}

bool gs_request_if_match(const struct gs_request *request, const char *etag) {
    bool any = false;
    for (uint32_t i = 0; i < request->head.header_count; i++) {
        if (strcasecmp(request->head.headers[i].name, "If-Match") == 0) {
            struct gs_slice rest = gs_text_slice(request->head.headers[i].value);
            struct gs_slice tag;
            any = true;
            while (gs_slice_next(&rest, ',', &tag)) {
                if (gs_slice_is(tag, "*") || tag_names(tag, etag)) {
                    return true;
                }
            }
        }
    }
    return !any;
}

uint64_t gs_preview_hash(struct gs_buffer *fact) {
    uint64_t hash[2];
    crypto_generichash((uint8_t *)hash, sizeof hash, fact->bytes, fact->length, nullptr, 0);
    gs_buffer_close(fact);
    return hash[0];
}

#define TAG_FORMAT "\"%032" PRIx64 "\""

void gs_preview_tag(struct gs_request *request, uint64_t digest) {
    gs_buffer_printf(&request->response.headers, "Preview-Tag: " TAG_FORMAT "\r\n", digest);
}

bool gs_preview_is_confirmed(const struct gs_request *request) {
    return gs_request_find_header(request, "If-Match") != nullptr;
}

int gs_preview_check(const struct gs_request *request, uint64_t digest, struct gs_fault *fault) {
    char tag[GS_ETAG_SIZE];
    (void)snprintf(tag, sizeof tag, TAG_FORMAT, digest);
    return gs_request_if_match(request, tag)
               ? 0
               : gs_problem_set(&fault->problem, GS_EPRECONDITION, "If-Match", "the preview is outdated");
}

bool gs_request_if_none_match(const struct gs_request *request, const char *etag) {
    for (uint32_t i = 0; i < request->head.header_count; i++) {
        if (strcasecmp(request->head.headers[i].name, "If-None-Match") != 0) {
            continue;
        }
        struct gs_slice rest = gs_text_slice(request->head.headers[i].value);
        struct gs_slice tag;
        while (gs_slice_next(&rest, ',', &tag)) {
            strip_weak(&tag);
            if (gs_slice_is(tag, "*") || gs_slice_is(tag, etag)) {
                return true;
            }
        }
    }
    return false;
}

int gs_event_type_read(struct gs_slice value, const char *prefix, struct gs_slice *ret_type,
                       struct gs_problem *problem) {
    struct gs_slice type;
    int error = gs_member_name(value, prefix, "eventType", &type, problem);
    if (error == 0 && gs_name_is_reserved(type)) {
        error = gs_member_reject(prefix, "eventType", "types that begin with \"gs.\" are reserved for internal use",
                                 problem);
    }
    if (error == 0) {
        *ret_type = type;
    }
    return error;
}

int gs_change_name_read(struct gs_slice value, const char *prefix, struct gs_slice *ret_name,
                        struct gs_problem *problem) {
    const struct gs_slice name = gs_item_text(value);
    if (value.bytes != NULL &&
        (name.length == 0 || name.length > GS_NAME_BYTES_MAX || memchr(name.bytes, 0, name.length) != NULL)) {
        char field[GS_FIELD_SIZE];
        gs_field_join(field, prefix, gs_text_slice("once"));
        return gs_problem_set(problem, GS_EINVAL, field, "must be a name of 1 to %d bytes, like \"daily-31\"",
                              GS_NAME_BYTES_MAX);
    }
    *ret_name = name;
    return 0;
}

static int check_object(struct gs_slice value, const char *prefix, const char *member, struct gs_problem *problem) {
    if (value.bytes == NULL || gs_value_kind(value) == GS_KIND_MAP) {
        return 0;
    }
    return gs_member_reject(prefix, member, "must be an object", problem);
}

static int detached_problem(int error, struct gs_slice data, const char *prefix, struct gs_problem *problem) {
    char field[GS_FIELD_SIZE];
    gs_field_join(field, prefix, gs_text_slice(data.bytes != NULL ? "data" : "metadata"));
    if (error == GS_ETOOBIG) {
        return gs_problem_set(problem, error, field, "data and metadata together exceed %d bytes",
                              GS_DETACHED_BYTES_MAX);
    }
    return gs_problem_set(problem, error, field, "%s", gs_error_message(error));
}

int gs_detached_build(struct gs_slice data, struct gs_slice metadata, const char *prefix, struct gs_arena *arena,
                      struct gs_slice *ret_detached, struct gs_problem *problem) {
    if (data.bytes == NULL && metadata.bytes == NULL) {
        *ret_detached = (struct gs_slice){0};
        return 0;
    }
    int error = check_object(data, prefix, "data", problem);
    if (error == 0) {
        error = check_object(metadata, prefix, "metadata", problem);
    }
    if (error != 0) {
        return error;
    }
    struct gs_buffer map = {0};
    gs_write_map(&map, (data.bytes != NULL ? 1U : 0U) + (metadata.bytes != NULL ? 1U : 0U));
    if (data.bytes != NULL) {
        gs_write_str(&map, "data", 4);
        gs_buffer_append(&map, data.bytes, data.length);
    }
    if (metadata.bytes != NULL) {
        gs_write_str(&map, "metadata", 8);
        gs_buffer_append(&map, metadata.bytes, metadata.length);
    }
    error = map.length > GS_DETACHED_BYTES_MAX ? GS_ETOOBIG : 0;
    if (error == 0) { /* what is stored must be one value that every reader takes: also not too deep */
        struct gs_reader reader;
        gs_reader_init(&reader, map.bytes, map.length);
        gs_read_value(&reader);
        error = reader.error != 0 ? GS_EDEPTH : 0;
    }
    if (error == 0) {
        *ret_detached = gs_text_copy(arena, gs_contents_of(&map));
    }
    gs_buffer_close(&map);
    return error == 0 ? 0 : detached_problem(error, data, prefix, problem);
}

/* How many regions are to have the write on disk. */
static int read_stored_in(const struct gs_request *request, uint32_t *ret_regions, struct gs_fault *fault) {
    struct gs_slice text = {0};
    int error = gs_request_header(request, "Stored-In", &text, fault);
    uint64_t regions = 0;
    text = gs_digits_trim_fraction(text);
    const bool valid = text.length <= 3 && gs_digits_parse(text, &regions);
    *ret_regions = (uint32_t)regions;
    if (error != 0 || text.bytes == NULL || (valid && regions > 0)) {
        return error;
    }
    return gs_problem_set(&fault->problem, GS_EINVAL, "Stored-In", "must be a positive number of regions");
}

/* A player's claim has no effect, because `homeFollows` protects each player's home from the other players. */
static int read_home(const struct gs_request *request, struct gs_command *command, struct gs_fault *fault) {
    struct gs_slice text = {0};
    const int error = gs_request_header(request, "Home", &text, fault);
    const bool is_claim = gs_slice_is(text, "claim");
    command->request.write.borrows = gs_slice_is(text, "borrow");
    command->request.write.claims = is_claim && request->principal->player_sub.length == 0;
    return error != 0 || text.bytes == NULL || is_claim || command->request.write.borrows
               ? error
               : gs_problem_set(&fault->problem, GS_EINVAL, "Home", "must be \"borrow\" or \"claim\", or be omitted");
}

static int note_write(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_command *command = gs_step_result(request);
    (void)response;
    gs_request_name_homes(request, command);
    gs_request_audit_write(request, command);
    request->leaves_no_trace = command->error == 0 && command->request.write.count > 0;
    for (uint32_t i = 0; i < command->request.write.count && request->leaves_no_trace; i++) {
        request->leaves_no_trace = command->result.write.items[i].is_volatile;
    }
    for (uint32_t i = 0; command->error == 0 && request->route->takes_key && i < command->request.write.count; i++) {
        request->is_applied = request->is_applied || command->result.write.items[i].seq != 0;
    }
    if (command->error == GS_ENOTFOUND &&
        (gs_retry_is_required(request) || command->request.write.other_region.bytes != NULL)) {
        return gs_retry_reject_unknown(request, command, fault);
    }
    if (command->error == GS_ENOTFOUND && request->cross_shard != NULL) {
        *fault = *request->cross_shard;
        return fault->problem.code;
    }
    int error = gs_command_fault(command, fault);
    if (error == GS_ENOTSTORED && command->request.write.new_id != NULL) {
        gs_new_ids_report(request, command, fault);
    }
    return error;
}

int gs_await_write(struct gs_request *request, struct gs_command *command, gs_step_fn next) {
    struct gs_fault *fault = &request->fault;
    int error = gs_request_wait_ms(request, "Wait", &command->wait_ms, fault);
    error = error != 0 ? error : read_stored_in(request, &command->request.write.stored_in, fault);
    error = error != 0 ? error : read_home(request, command, fault);
    error = error != 0 ? error : gs_request_audit_begin(request, fault);
    if (error != 0) {
        return error;
    }
    gs_retry_restrict(request, &command->request.write);
    if (request->cross_shard != NULL && !command->request.write.only_replays) {
        command->request.write.only_replays = command->request.write.replays_part = true;
    }
    command->waits_max = gs_request_long_waits(request)->max;
    command->request.write.caller_bytes = sizeof *request + request->body.length;
    gs_step_push(request, next);
    return gs_await_command(request, command, note_write);
}

static int respond_with_json(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_command *command = gs_step_result(request);
    (void)fault;
    response->status = 200;
    gs_render_result(command, &response->body);
    return 0;
}

void gs_hash_idempotency_key(struct gs_slice subject, struct gs_slice key, uint8_t ret_hash[16]) {
    gs_hash16("gs-idem-v1", subject.bytes, subject.length, key.bytes, key.length, ret_hash);
}

int gs_await_json(struct gs_request *request, struct gs_command *command) {
    return gs_await_success(request, command, respond_with_json);
}

int gs_write_result_fault(struct gs_request *request, const struct gs_write_result *result, struct gs_fault *fault) {
    if (result->error == 0) {
        return 0;
    }
    if (request->cross_shard != NULL && result->error == GS_ENOTFOUND && !result->replayed) {
        *fault = *request->cross_shard;
        fault->problem.field[0] = '\0'; /* the caller names the item */
        return fault->problem.code;
    }
    fault->problem = result->problem;
    fault->problem.code = result->error;
    fault->has_current_version = result->has_current_version;
    fault->current_version = result->current_version;
    if (result->error == GS_EHOME || result->error == GS_EOVERLOADED) {
        fault->home = result->home;
    }
    fault->is_unreachable = result->is_unreachable;
    fault->awaits_failover = result->awaits_failover;
    if (result->guard != NULL) {
        const struct gs_slice reason = gs_op_reason(result->guard);
        fault->reason = gs_text_copy(&request->arena, reason);
    }
    if (result->others != NULL) {
        fault->others = *result->others;
    }
    if (result->violations.count > 0) { /* the command ends before the answer is written */
        gs_violations_copy(&result->violations, &request->arena, &fault->violations);
    }
    return result->error;
}
