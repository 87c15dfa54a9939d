#include "node/runtime/recovery/store_look.h"

#include "node/runtime/recovery/store_shard.h"

#include <string.h>

/* Stands in for the open store in gs_store_shard_bind, and discards what that function records. */
struct look {
    struct gs_store base;
    const char *url;
    const struct gs_store_facts *facts;
    struct gs_history_reader *reader;
};

static int open_history(struct gs_store *store, struct gs_history_reader **ret_reader) {
    return gs_store_look(((struct look *)store)->url, ret_reader, NULL);
}

static int read_shard(struct gs_store *store, struct gs_shard *ret_shard) {
    const struct gs_store_facts *facts = ((struct look *)store)->facts;
    *ret_shard = facts->has_shard ? facts->shard : *ret_shard;
    return facts->has_shard ? 0 : GS_ENOTFOUND;
}

static int read_split(struct gs_store *store, struct gs_split_state *ret_state) {
    struct gs_history_reader *reader = ((struct look *)store)->reader;
    return reader->methods->split(reader, ret_state);
}

static int discard_shard(struct gs_store *store, struct gs_shard shard) {
    (void)store, (void)shard;
    return 0;
}

static int discard_split(struct gs_store *store, const struct gs_split_state *state) {
    (void)store, (void)state;
    return 0;
}

static const struct gs_split_methods split_methods = {.read = read_split, .write = discard_split};
static const struct gs_store_methods methods = {
    .open_history = open_history, .read_shard = read_shard, .write_shard = discard_shard, .split = &split_methods};

static bool read_head(struct gs_history_reader *reader, const gs_origin *origin, struct gs_batch_head *ret_head) {
    struct gs_buffer bytes = {0};
    struct gs_record record;
    const bool is_read = reader->methods->origin_record(reader, origin, 1, &bytes, NULL) == 0 &&
                         gs_record_parse(gs_slice_make(bytes.bytes, bytes.length), &record) == 0 &&
                         gs_batch_read_head(record.batch.bytes, record.batch.length, ret_head) == 0;
    gs_buffer_close(&bytes);
    return is_read;
}

/* The recovery gets these results by replaying the log, and from gs_node_check_owner. */
static int check_authors(const struct look *look, const char *region, const struct gs_trust *trust,
                         struct gs_problem *problem) {
    const struct gs_store_witness *witness = &look->facts->witness;
    const char *owner = region;
    bool has_written = false;
    gs_origin origin;
    for (uint32_t number = 1; look->reader->methods->origin(look->reader, number, &origin) == 0; number++) {
        struct gs_batch_head head = {.count = 0};
        if (!read_head(look->reader, &origin, &head)) {
            continue;
        }
        const struct gs_trust_entry *author = gs_trust_find_origin(trust, &head.origin, &head.incarnation);
        if (author == NULL) {
            return gs_problem_set(problem, GS_EUNTRUSTED, NULL, GS_STORE_UNTRUSTED);
        }
        has_written = has_written || strcmp(author->region, region) == 0;
        if (witness->state == GS_STORE_WITNESS_VALID && gs_origin_equal(&origin, &witness->origin)) {
            owner = author->region;
        }
    }
    return has_written && strcmp(owner, region) != 0
               ? gs_problem_set(problem, GS_EINVAL, NULL, GS_STORE_OF_OTHER_REGION, (int)strlen(owner), owner)
               : 0;
}

int gs_store_look_identity(const struct gs_serve_config *config, const struct gs_store_facts *facts,
                           const struct gs_trust *trust, struct gs_problem *problem) {
    const struct gs_shard_settings settings = {.shard = config->shard, .lineage = config->lineage};
    struct look look = {.base = {.methods = &methods}, .url = config->database_url, .facts = facts};
    struct gs_split_state split;
    uint64_t last = 0, indexed = 0;
    int error = gs_store_look(look.url, &look.reader, problem);
    if (error != 0) {
        return error;
    }
    error = look.reader->methods->begin(look.reader);
    error = error != 0 ? error : look.reader->methods->extent(look.reader, &last, &indexed);
    look.base.stored = last;
    error = error != 0 ? gs_problem_set(problem, error, NULL, "cannot read the log: %s", gs_error_message(error))
                       : gs_store_shard_bind(&look.base, config->cluster, &settings, &split, problem);
    error = error != 0 || trust == NULL ? error : check_authors(&look, config->region, trust, problem);
    look.reader->methods->end(look.reader);
    look.reader->methods->close(look.reader);
    return error;
}
