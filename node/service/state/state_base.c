#include "node/service/state/state_base.h"

#include "node/service/access/causal.h"
#include "node/service/history/look.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

#include <stdio.h>

enum { NAME_LENGTH = GS_ETAG_SIZE - 2 }; /* of an ETag, with the first quote */

static bool read_version(struct gs_slice text, uint64_t *ret_version) {
    uint64_t version = 0;
    bool valid = text.length > 0 && text.length <= 19;
    for (size_t i = 0; i < text.length && valid; i++) {
        valid = text.bytes[i] >= '0' && text.bytes[i] <= '9';
        version = version * 10 + (uint64_t)(text.bytes[i] - '0');
    }
    *ret_version = version;
    return valid;
}

/* "NAME.TOKEN", or "NAME" alone. A weak tag names the same state. */
static bool read_tag(struct gs_slice text, struct gs_state_base *base) {
    if (text.length > 2 && text.bytes[0] == 'W' && text.bytes[1] == '/') {
        text = gs_slice_make(text.bytes + 2, text.length - 2);
    }
    if (text.length <= NAME_LENGTH || text.bytes[0] != '"' || text.bytes[text.length - 1] != '"') {
        return false;
    }
    gs_etag_name(text, base->etag);
    bool has_token = text.bytes[NAME_LENGTH] == '.';
    base->is_tag = true;
    base->token =
        has_token ? gs_slice_make(text.bytes + NAME_LENGTH + 1, text.length - NAME_LENGTH - 2) : (struct gs_slice){0};
    return has_token || text.length == NAME_LENGTH + 1;
}

int gs_state_base_read(struct gs_request *request, struct gs_state_base *ret_base, struct gs_precondition *precondition,
                       struct gs_fault *fault) {
    struct gs_slice text = {0};
    struct gs_state_base base = {.present = true};
    int error = gs_request_header(request, "Base-Version", &text, fault);
    if (error != 0 || text.bytes == NULL) {
        return error;
    }
    if (!read_version(text, &base.version) && !read_tag(text, &base)) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "Base-Version",
                              "must be the ETag of a state, or its version in this region");
    }
    precondition->has_version = precondition->has_version || !base.is_tag;
    precondition->version = base.is_tag ? precondition->version : base.version;
    precondition->has_base = base.is_tag;
    memcpy(precondition->base, base.etag, sizeof base.etag);
    *ret_base = base;
    return 0;
}

static int rebuild(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                   const struct gs_past_point *point, struct gs_past_state *ret_state, struct gs_fault *fault) {
    struct gs_look look = {0};
    int error = gs_look_open(request, &look, fault);
    if (error == 0) {
        error = gs_past_rebuild(&look.past, type, id, point, ret_state, &fault->problem);
    }
    if (error == GS_EGONE) {
        error = gs_look_gone(&look, type, id, fault);
    }
    gs_look_close(&look);
    return error == 0 || error == GS_ENOTFOUND || fault->problem.code != 0 ? error : gs_fault_set(fault, error);
}

static bool is_named(const struct gs_past_state *state, struct gs_slice type, struct gs_slice id, const char *name) {
    char key[2 * GS_ID_BYTES_MAX + 2];
    char etag[GS_ETAG_SIZE];
    int length = snprintf(key, sizeof key, "%.*s/%.*s", (int)type.length, (const char *)type.bytes, (int)id.length,
                          (const char *)id.bytes);
    gs_document_etag(gs_slice_make(key, (size_t)length), gs_aggregate_context(state->aggregate), etag);
    return strcmp(etag, name) == 0;
}

/* The events that the tag's reader had seen are a cut of the log, in whatever order they came here. */
static int open_cut(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                    const struct gs_state_base *base, struct gs_past_state *ret_state, struct gs_fault *fault) {
    struct gs_causal_token *token = NULL;
    struct gs_vector cut = {0};
    int error = gs_request_causal_await(request, "Base-Version", base->token, &token, fault);
    if (error == 0 && token->count == 1 && token->heads[0].seq == 0) {
        return GS_ENOTFOUND; /* the tag has aliases and no context: gs_document_tag */
    }
    for (uint32_t i = 0; error == 0 && i < token->count; i++) {
        struct gs_head head = {.origin = token->heads[i].origin, .seq = token->heads[i].seq};
        error = gs_vector_set(&cut, &head) != 0 ? gs_fault_set(fault, GS_ENOMEM) : 0;
    }
    if (error == 0) {
        const struct gs_past_point point = {.kind = GS_POINT_CUT, .cut = &cut, .ms = UINT64_MAX};
        error = rebuild(request, type, id, &point, ret_state, fault);
    }
    gs_vector_close(&cut);
    if (error == 0 && !is_named(ret_state, type, id, base->etag)) {
        gs_past_state_close(ret_state);
        error = gs_problem_set(&fault->problem, GS_EINVAL, "Base-Version", "is not an ETag of this aggregate");
    }
    return error;
}

int gs_state_base_open(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                       const struct gs_state_base *base, struct gs_past_state *ret_state, struct gs_fault *fault) {
    if (base->is_tag) {
        return base->token.length > 0 ? open_cut(request, type, id, base, ret_state, fault) : GS_ENOTFOUND;
    }
    if (base->version == 0) { /* there was nothing, whatever is still kept of the past */
        *ret_state = (struct gs_past_state){.aggregate = gs_aggregate_new(NULL)};
        return ret_state->aggregate == NULL ? gs_fault_set(fault, GS_ENOMEM) : 0;
    }
    const struct gs_past_point point = {.kind = GS_POINT_VERSION, .version = base->version};
    return rebuild(request, type, id, &point, ret_state, fault);
}
