#include "node/service/request/request.h"
#include "node/base/local_memory.h"

#include "node/base/clock.h"
#include "node/service/context.h"
#include "node/service/request/encoding.h"
#include "node/service/request/members.h"
#include "node/service/request/message_pack.h"
#include "node/service/request/text.h"

#include <globalstate/text.h>

#include <stdio.h>

static uint32_t parse_method(const char *name) {
    static const struct {
        const char *name;
        uint32_t method;
    } methods[] = {{"GET", GS_METHOD_GET}, {"HEAD", GS_METHOD_HEAD},   {"POST", GS_METHOD_POST},
                   {"PUT", GS_METHOD_PUT}, {"PATCH", GS_METHOD_PATCH}, {"DELETE", GS_METHOD_DELETE}};
    for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++) {
        if (strcmp(methods[i].name, name) == 0) {
            return methods[i].method;
        }
    }
    return 0;
}

void gs_request_init(struct gs_request *request, const struct gs_request_head *head, struct gs_memory *memory) {
    *request = (struct gs_request){.head = *head, .memory = memory, .begun_us = gs_mono_us()};
    request->timing.clock_us = gs_mono_us;
    request->method = head->method != NULL ? parse_method(head->method) : 0;
    request->arena.memory = request->response.headers.memory = request->response.body.memory = memory;
}

static bool id_valid(const char *id) {
    const size_t length = strspn(id, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.");
    return length >= 1 && length <= GS_REQUEST_ID_MAX && id[length] == '\0';
}

/* A walk through all 64-bit numbers from a random start. */
static void make_id(struct gs_request *request) {
    uint64_t count = atomic_fetch_add_explicit(&request->service->request_count, 1, memory_order_relaxed);
    uint64_t id = request->service->request_id_seed + count * UINT64_C(0x9E3779B97F4A7C15);
    for (int i = 0; i < 16; i++) {
        request->id[i] = "0123456789abcdef"[id >> (60 - 4 * i) & 15];
    }
    request->id[16] = '\0';
}

void gs_request_set_id(struct gs_request *request) {
    for (uint32_t i = 0; i < request->head.header_count; i++) {
        const struct gs_header *header = &request->head.headers[i];
        if (gs_text_is_name(header->name, "X-Request-Id") && id_valid(header->value)) {
            snprintf(request->id, sizeof request->id, "%s", header->value);
            return;
        }
    }
    make_id(request);
}

const char *gs_request_find_header(const struct gs_request *request, const char *name) {
    for (uint32_t i = 0; i < request->head.header_count; i++) {
        if (gs_text_is_name(request->head.headers[i].name, name)) {
            return request->head.headers[i].value;
        }
    }
    return NULL;
}

int gs_request_header(const struct gs_request *request, const char *name, struct gs_slice *ret_value,
                      struct gs_fault *fault) {
    struct gs_slice value = {0};
    for (uint32_t i = 0; i < request->head.header_count; i++) {
        if (!gs_text_is_name(request->head.headers[i].name, name)) {
            continue;
        }
        if (value.bytes != NULL) {
            return gs_problem_set(&fault->problem, GS_EREQUEST, name, "the header appears more than once");
        }
        value = gs_slice_trim(gs_text_slice(request->head.headers[i].value));
    }
    *ret_value = value;
    return 0;
}

/* Splits off the text before the first of the `separators` that is not in a quoted string, and trims it. */
static struct gs_slice take_unquoted(struct gs_slice *rest, const char *separators) {
    size_t at = 0;
    for (bool is_quoted = false; at < rest->length && (is_quoted || strchr(separators, rest->bytes[at]) == NULL);
         at++) {
        is_quoted = is_quoted != (rest->bytes[at] == '"');
        at += is_quoted && rest->bytes[at] == '\\' && at + 1 < rest->length ? 1 : 0;
    }
    const struct gs_slice taken = gs_slice_trim(gs_slice_make(rest->bytes, at));
    at += at < rest->length ? 1 : 0;
    *rest = gs_slice_make(rest->bytes + at, rest->length - at);
    return taken;
}

struct gs_slice gs_request_preference(const struct gs_request *request, const char *name) {
    for (uint32_t i = 0; i < request->head.header_count; i++) {
        const struct gs_header *header = &request->head.headers[i];
        struct gs_slice rest = gs_text_slice(gs_text_is_name(header->name, "Prefer") ? header->value : "");
        while (rest.length > 0) {
            struct gs_slice preference = take_unquoted(&rest, ",");
            struct gs_slice value = take_unquoted(&preference, ";");
            if (gs_slice_is_nocase(take_unquoted(&value, "="), name)) {
                value = gs_slice_trim(value);
                const bool is_quoted =
                    value.length >= 2 && value.bytes[0] == '"' && value.bytes[value.length - 1] == '"';
                return is_quoted ? gs_slice_make(value.bytes + 1, value.length - 2) : value;
            }
        }
    }
    return (struct gs_slice){0};
}

int gs_request_parse_body(struct gs_request *request, int depth_max, struct gs_arena *arena, struct gs_slice *ret_value,
                          struct gs_fault *fault) {
    if (request->parsed.value.bytes != NULL && request->parsed.depth_max <= depth_max) {
        *ret_value = request->parsed.value;
        return 0;
    }
    GS_LOCAL_MEMORY(local, 2048);
    struct gs_buffer value = {.memory = &local.memory};
    int error = gs_request_sends_msgpack(request)
                    ? gs_msgpack_parse(request->body, depth_max, &value, &fault->problem)
                    : gs_text_parse_json(request->body, depth_max, &value, &fault->problem);
    if (error == GS_ETOOBIG) { /* too many values; the same to a client as too many bytes */
        fault->problem.code = error = GS_EBODY;
    }
    if (error == 0) {
        *ret_value = gs_text_copy(arena, gs_slice_make(value.bytes, value.length));
    }
    gs_buffer_close(&value);
    return error;
}

int gs_request_parse_members(struct gs_request *request, int depth_max, struct gs_arena *arena,
                             const char *const *names, uint32_t count, struct gs_slice *ret_values,
                             struct gs_fault *fault) {
    struct gs_slice body = {0};
    const int error = gs_request_parse_body(request, depth_max, arena, &body, fault);
    return error != 0 ? error : gs_members_read(body, "", names, count, ret_values, &fault->problem);
}

int gs_request_aggregate(struct gs_request *request, struct gs_slice *ret_type, struct gs_slice *ret_id,
                         struct gs_fault *fault) {
    struct gs_slice type = request->target.segments[1];
    struct gs_slice id = request->target.segments[2];
    if (!gs_id_valid(type) || (ret_id != NULL && !gs_id_valid(id))) {
        return gs_problem_set(&fault->problem, GS_EINVAL, gs_id_valid(type) ? "aggregateId" : "aggregateType",
                              "must be 1 to 128 of the characters A-Z a-z 0-9 _ . : -");
    }
    *ret_type = type;
    if (ret_id != NULL) {
        *ret_id = id;
    }
    return 0;
}
