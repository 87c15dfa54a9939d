/* What a region had applied at some time, by its own log: an origin's clocks rise with its seq, so its newest batch up
 * to that time is found by halving; the deps of its batches so far, newest first, are what it had seen of others. */
#include "node/history/locate.h"
#include "node/history/past.h"

enum { BATCHES_MAX = 1 << 20 /* looked back over for deps */ };

struct walk {
    const struct gs_past *past;
    const gs_origin *origin;
    struct gs_buffer bytes;
    struct gs_located found; /* the record that was read last */
    struct gs_problem *problem;
};

/* Reads the record that holds event `seq`. */
static int read_at(struct walk *walk, uint64_t seq) {
    int error = gs_locate_event(walk->past->reader, walk->origin, seq, &walk->found);
    if (error == GS_ECORRUPT) {
        error = gs_problem_set(walk->problem, GS_ECORRUPT, NULL, "the log record of event %llu is damaged",
                               (unsigned long long)seq);
    }
    return error;
}

/* The last event of the newest batch that was sealed by `ms`. Halves between a batch that was (its end) and an event
 * whose batch was not, or is not there. */
static int find_last(struct walk *walk, uint64_t ms, uint64_t *ret_seq) {
    uint64_t in = 0;
    uint64_t out = 1;
    int error = 0;
    while ((error = read_at(walk, out)) == 0 && gs_hlc_ms(walk->found.head.clock_last) <= ms) {
        in = gs_batch_last_seq(&walk->found.head);
        out = in > GS_SEQ_MAX / 2 ? GS_SEQ_MAX : in * 2;
    }
    while ((error == 0 || error == GS_ENOTFOUND) && in + 1 < out) {
        uint64_t middle = in + (out - in) / 2;
        error = read_at(walk, middle);
        if (error == 0 && gs_hlc_ms(walk->found.head.clock_last) <= ms) {
            in = gs_batch_last_seq(&walk->found.head);
        } else if (error == 0 || error == GS_ENOTFOUND) {
            out = error == 0 && walk->found.head.first_seq > in ? walk->found.head.first_seq : middle;
        }
    }
    *ret_seq = in;
    return error == GS_ENOTFOUND ? 0 : error;
}

static int take_deps(const struct walk *walk, struct gs_vector *cut) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < walk->found.head.dep_count; i++) {
        struct gs_head dep;
        gs_batch_dep(&walk->found.head, i, &dep);
        if (gs_vector_seq(cut, &dep.origin) < dep.seq) {
            error = gs_vector_set(cut, &dep);
        }
    }
    return error;
}

/* Of batches up to the base some are gone: what they say cannot be told. */
static int is_gone(const struct walk *walk, const struct gs_base *base) {
    char time[25];
    gs_hlc_format(base->clock, time);
    return gs_problem_set(walk->problem, GS_EGONE, NULL,
                          "a region's view at that time is no longer retained: use a time after %s", time);
}

/* The base has batches of an origin that no dep so far has named: which of them had been applied is not known. */
static bool lacks_deps(const struct gs_vector *cut, const struct gs_base *base) {
    for (uint32_t i = 0; i < base->heads.count; i++) {
        if (gs_vector_seq(cut, &base->heads.heads[i].origin) == 0) {
            return true;
        }
    }
    return false;
}

static bool has_name(const struct gs_origin_name *origin, struct gs_slice name) {
    return gs_slice_is(name, origin->region) || gs_slice_is(name, origin->name);
}

bool gs_past_has_region(const struct gs_past *past, struct gs_slice name) {
    bool found = false;
    for (uint32_t i = 0; i < past->origin_count && !found; i++) {
        found = has_name(&past->origins[i], name);
    }
    return found;
}

/* Sets walk->origin to the incarnation that sealed the region's newest batch by `ms`, and finds that batch's last
 * event. */
static int find_writer(struct walk *walk, const struct gs_base *base, struct gs_slice name, uint64_t ms,
                       uint64_t *ret_seq) {
    const struct gs_origin_name *writer = NULL;
    gs_hlc newest = 0;
    bool is_truncated = false; /* retention may have removed such a batch of some incarnation */
    for (uint32_t i = 0; i < walk->past->origin_count; i++) {
        const struct gs_origin_name *candidate = &walk->past->origins[i];
        if (!has_name(candidate, name)) {
            continue;
        }
        const uint64_t removed = gs_vector_seq(&base->heads, &candidate->origin);
        uint64_t seq = 0;
        walk->origin = &candidate->origin;
        int error = find_last(walk, ms, &seq);
        error = error == 0 && seq > removed ? read_at(walk, seq) : error;
        if (error != 0) {
            return error;
        }
        if (seq <= removed) {
            is_truncated = is_truncated || removed > 0;
        } else if (writer == NULL || walk->found.head.clock_last > newest) {
            writer = candidate;
            newest = walk->found.head.clock_last;
            *ret_seq = seq;
        }
    }
    if (is_truncated && (writer == NULL || (!writer->is_latest && newest < base->clock))) {
        return is_gone(walk, base);
    }
    walk->origin = writer != NULL ? &writer->origin : NULL;
    return writer != NULL ? 0 : GS_ENOTFOUND;
}

int gs_past_region_cut(const struct gs_past *past, struct gs_slice name, uint64_t ms, struct gs_vector *ret_cut,
                       uint64_t *ret_cut_ms, struct gs_problem *problem) {
    struct walk walk = {.past = past, .found = {.bytes = &walk.bytes, .needs_hash = true}, .problem = problem};
    struct gs_base base = {0};
    uint64_t seq = 0;
    int error = past->reader->methods->base(past->reader, &base);
    error = error == 0 ? find_writer(&walk, &base, name, ms, &seq) : error;
    error = error == 0 ? read_at(&walk, seq) : error;
    uint64_t first = error == 0 ? gs_vector_seq(&base.heads, walk.origin) + 1 : 0; /* the first event after the base */
    if (error == 0) {
        struct gs_head own = {.origin = *walk.origin, .seq = seq, .hash = walk.found.head.hash};
        *ret_cut_ms = gs_hlc_ms(walk.found.head.clock_last);
        error = gs_vector_set(ret_cut, &own);
    }
    /* Every origin that we know of may be named by a dep; once all are, older batches say nothing new. */
    for (uint32_t i = 0; error == 0 && i < BATCHES_MAX; i++) {
        error = take_deps(&walk, ret_cut);
        if (error != 0 || ret_cut->count >= past->origin_count || walk.found.head.first_seq == 1) {
            break;
        }
        if (walk.found.head.first_seq <= first) {
            error = lacks_deps(ret_cut, &base) ? is_gone(&walk, &base) : 0;
            break;
        }
        error = read_at(&walk, walk.found.head.first_seq - 1);
    }
    gs_buffer_close(&walk.bytes);
    gs_base_close(&base);
    return error;
}
