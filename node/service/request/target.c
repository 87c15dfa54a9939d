#include "node/service/request/target.h"

#include "node/core/write/dot_names.h"
#include "node/service/request/text.h"

#include <sodium.h>

/* `plus`: what a "+" stands for. A NUL follows what is decoded: regexec reads up to one, whatever length it has. */
static int decode(struct gs_slice text, uint8_t plus, struct gs_arena *arena, struct gs_slice *ret_decoded,
                  struct gs_fault *fault) {
    uint8_t *bytes = gs_arena_alloc(arena, text.length + 1);
    size_t length = 0;
    for (size_t i = 0; i < text.length; i++) {
        uint8_t c = text.bytes[i];
        if (c == '%') {
            if (text.length - i <= 2 ||
                sodium_hex2bin(&c, 1, (const char *)text.bytes + i + 1, 2, NULL, NULL, NULL) != 0) {
                return gs_problem_set(&fault->problem, GS_EREQUEST, NULL,
                                      "the URL has a \"%%\" that is not followed by two hexadecimal digits");
            }
            i += 2;
        } else if (c == '+') {
            c = plus;
        } else if (c <= ' ' || c == 0x7f || (c > 0x7f && plus != ' ')) { /* curl does not encode a query */
            return gs_problem_set(&fault->problem, GS_EREQUEST, NULL,
                                  "the URL has a byte that must be percent-encoded");
        }
        if (c == '\0') {
            return gs_problem_set(&fault->problem, GS_EREQUEST, NULL, "the URL has a NUL byte");
        }
        bytes[length++] = c;
    }
    bytes[length] = '\0';
    *ret_decoded = gs_slice_make(bytes, length);
    return 0;
}

static int parse_path(const char *path, struct gs_arena *arena, struct gs_target *target, struct gs_fault *fault) {
    const char *at = path + 1;
    while (true) {
        if (target->segment_count == GS_SEGMENTS_MAX) {
            return gs_fault_set(fault, GS_EROUTE);
        }
        struct gs_slice *segment = &target->segments[target->segment_count++];
        size_t length = strcspn(at, "/");
        int error = decode(gs_slice_make(at, length), '+', arena, segment, fault);
        if (error != 0) {
            return error;
        }
        /* Token issuers choose subjects, and every subject can be banned and erased: "%2E" names the subject ".". */
        bool is_encoded_subject =
            target->segment_count == 2 && gs_slice_is(target->segments[0], "subjects") && length > segment->length;
        if (gs_is_dot_name(*segment) && !is_encoded_subject) {
            return gs_problem_set(&fault->problem, GS_EREQUEST, NULL,
                                  "the path segments \".\" and \"..\" are not allowed");
        }
        if (at[length] == '\0') {
            return 0;
        }
        at += length + 1;
    }
}

static int add_parameter(struct gs_slice text, struct gs_arena *arena, struct gs_target *target,
                         struct gs_fault *fault) {
    if (target->parameter_count == GS_PARAMETERS_MAX) {
        return gs_problem_set(&fault->problem, GS_EREQUEST, NULL, "the URL has more than %d query parameters",
                              GS_PARAMETERS_MAX);
    }
    const uint8_t *equals = text.length == 0 ? NULL : memchr(text.bytes, '=', text.length);
    size_t name_length = equals == NULL ? text.length : (size_t)(equals - text.bytes);
    struct gs_slice value =
        equals == NULL ? (struct gs_slice){text.bytes, 0} : gs_slice_make(equals + 1, text.length - name_length - 1);
    struct gs_parameter parameter = {0};
    int error = decode(gs_slice_make(text.bytes, name_length), ' ', arena, &parameter.name, fault);
    if (error == 0) {
        error = decode(value, ' ', arena, &parameter.value, fault);
    }
    if (error == 0) {
        target->parameters[target->parameter_count++] = parameter;
    }
    return error;
}

int gs_target_parse(const char *path, const char *query, struct gs_arena *arena, struct gs_target *ret_target,
                    struct gs_fault *fault) {
    struct gs_target target = {0};
    int error = parse_path(path, arena, &target, fault);
    const char *at = query;
    while (error == 0 && at != NULL && *at != '\0') {
        size_t length = strcspn(at, "&");
        if (length > 0) {
            error = add_parameter(gs_slice_make(at, length), arena, &target, fault);
        }
        at += length + (at[length] == '&' ? 1 : 0);
    }
    if (error == 0) {
        *ret_target = target;
    }
    return error;
}

struct gs_slice gs_target_parameter(const struct gs_target *target, const char *name) {
    for (uint32_t i = 0; i < target->parameter_count; i++) {
        if (gs_slice_is(target->parameters[i].name, name)) {
            return target->parameters[i].value;
        }
    }
    return (struct gs_slice){0};
}
