#include "node/history/verify.h"

#include "gossip/run.h"
#include "gossip/sealed.h"
#include "node/base/table.h"
#include "node/history/verify_memory.h"
#include "node/model/ownership.h"
#include "node/store/cache_budget.h"
#include "node/store/derived_rows.h"
#include "node/store/index/kept_hash.h"

#include <globalstate/aggregate.h>

#include <inttypes.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ENTRIES_PAGE = 256 };

/* The records that are read ahead, so that the store can look up their aggregates together. */
enum { WINDOW_RECORDS = 256, WINDOW_BYTES = 256 * 1024, WINDOW_KEYS = 256 };

/* A backup runs beside a node, whose default budget leaves a third as much memory to the rest of the machine. */
enum { STATES_SHARE_OF_BUDGET = 4 };

#define REMEDY GS_VERIFY_REMEDY

struct gap {
    uint64_t first, last;
};

struct aggregate {
    struct gs_table_entry entry; /* key: "type/id" */
    struct aggregate *next;
    struct gs_verify_state state; /* held until its last checkpointed state is compared */
    uint64_t version;
    uint64_t first; /* that is not gone */
    uint64_t begin; /* the version of the kept state with which it begins: what comes before is counted only */
    uint64_t later; /* how many of its versions come after the end of the index */
    uint64_t ahead; /* its version at the end of the window, or less if the window has its first event */
    uint64_t *kept; /* versions of which a state is kept, falling; owned */
    uint32_t kept_count, kept_capacity;
    struct gap *gaps; /* versions that were dropped from the index, rising; owned */
    uint32_t gap_count, gap_capacity;
    uint64_t newest_kept;             /* the version of its newest checkpointed state, intact or not */
    uint64_t trusted;                 /* the version of its newest intact state in the verified prefix, or 0 */
    uint64_t low_version;             /* its version at gs_verify.checkpoint_low */
    uint64_t entries_sum;             /* of hash_entry, over the entries that the index must have */
    uint64_t listed_sum, indexed_sum; /* of weight × seq, over its latest vector clock, and that at the index's end */
    bool is_foreign;                  /* its states may be outdated or deleted, so its events are only counted */
    uint8_t key[];
};

struct record {
    int read_error, versions_error, decode_error;
    struct gs_slice versions;
    struct gs_record parts;
    struct gs_batch_head head;
    struct gs_event *events;
};

struct run {
    const struct gs_verify *verify;
    struct gs_verify_report *report;
    struct gs_vector heads;
    struct gs_vector
        unproved; /* of each origin the position (as seq) of a bad signature that none has made up for yet */
    struct gs_vector numbers; /* of each origin, its number in the index (as seq) */
    struct gs_table aggregates;
    struct aggregate *oldest, *newest; /* the same, in the order of the log; owned */
    struct gs_verify_memory memory;
    uint64_t position;     /* of the record that is being checked */
    uint64_t trusted;      /* the end of the prefix on which this run relies, or 0 */
    bool has_other_prefix; /* the log differs from the one that was verified earlier */
    bool has_versions;     /* that record has a version list, or must have one */
    struct record *window; /* the record at position p is at p - window_first */
    uint64_t window_first, window_end;
    struct gs_arena arena; /* of the window */
    struct gs_buffer keys; /* struct gs_history_key each, for the next announcement */
    struct gs_buffer record;
    struct gs_buffer versions;
    struct gs_kept_state kept;
    struct gs_base base;
};

void gs_verify_report_close(struct gs_verify_report *report) {
    gs_buffer_close(&report->named);
    free(report->dropped);
    *report = (struct gs_verify_report){0};
}

__attribute__((format(printf, 2, 3))) static void find(struct run *run, const char *format, ...) {
    char line[640];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    if (run->report->findings++ < GS_VERIFY_NAMED_MAX) {
        gs_buffer_text(&run->report->named, line);
        gs_buffer_byte(&run->report->named, '\n');
    }
}

/* The versions of which a state is kept. */
static int list_kept(struct run *run, struct aggregate *aggregate, const struct gs_event_change *change) {
    struct gs_history_reader *reader = run->verify->reader;
    uint64_t version = UINT64_MAX;
    while (version > 0) {
        run->kept.version = 0;
        int error = reader->methods->state(reader, change->aggregate_type, change->aggregate_id, version, &run->kept);
        if (error == GS_ENOTFOUND) {
            return 0;
        }
        if (error == GS_ECORRUPT && run->kept.version > 0 && run->kept.version <= version) {
            run->report->has_damaged_states = true;
            find(run, "the checkpoint of %.*s/%.*s at version %" PRIu64 ": its hash does not match",
                 (int)change->aggregate_type.length, (const char *)change->aggregate_type.bytes,
                 (int)change->aggregate_id.length, (const char *)change->aggregate_id.bytes, run->kept.version);
        } else if (error != 0) {
            return error;
        } else {
            gs_array_grow(NULL, &aggregate->kept, aggregate->kept_count, &aggregate->kept_capacity, 4,
                          sizeof *aggregate->kept);
            aggregate->kept[aggregate->kept_count++] = run->kept.version;
            if (aggregate->trusted == 0 && run->trusted > 0 && run->kept.position <= run->trusted) {
                aggregate->trusted = run->kept.version;
            }
        }
        aggregate->newest_kept = version == UINT64_MAX ? run->kept.version : aggregate->newest_kept;
        version = run->kept.version - 1;
    }
    return 0;
}

/* Whether an event's month was dropped from the index after the event came into it. */
static int is_dropped(const struct run *run, uint64_t position, gs_hlc clock, bool *ret_dropped) {
    struct gs_history_reader *reader = run->verify->reader;
    uint64_t from = 0;
    int error = position <= run->report->indexed && reader->methods->entries_from != NULL
                    ? reader->methods->entries_from(reader, clock, &from)
                    : 0;
    *ret_dropped = position < from;
    return error;
}

/* The version that the first event made of which the log still knows; 0: the index does not say. */
static int find_first(struct run *run, const struct gs_event_change *change, bool from_list, struct gs_slice list,
                      uint64_t *ret_version) {
    struct gs_history_reader *reader = run->verify->reader;
    const struct gs_history_range all = {.first = 0, .last = UINT64_MAX};
    struct gs_history_entry first;
    uint32_t count = 0;
    *ret_version = 0;
    if (from_list) {
        (void)gs_version_number_read(&list, ret_version);
        return 0;
    }
    if (run->position > run->report->indexed) { /* the index ends before all of the aggregate's retained events */
        int error = reader->methods->version(reader, change->aggregate_type, change->aggregate_id, ret_version);
        ++*ret_version;
        return error;
    }
    int error = reader->methods->entries(reader, change->aggregate_type, change->aggregate_id, &all, &first, 1, &count);
    *ret_version = error == 0 && count > 0 ? first.version : 0;
    return error;
}

/* Of an aggregate whose first events are gone: what is left of it begins with the oldest kept state after them. */
static void begin_late(struct run *run, struct aggregate *aggregate, uint64_t first) {
    if (first <= 1) {
        return;
    }
    aggregate->first = first;
    aggregate->version = first - 1;
    if (aggregate->is_foreign) {
        return;
    }
    uint64_t oldest = aggregate->kept_count > 0 ? aggregate->kept[aggregate->kept_count - 1] : 0;
    if (oldest < aggregate->version) {
        find(run, "%.*s: its events up to version %" PRIu64 " were removed, and no checkpoint covers them",
             (int)aggregate->entry.key.length, (const char *)aggregate->entry.key.bytes, aggregate->version);
        return;
    }
    aggregate->begin = oldest;
    aggregate->kept_count -= oldest == aggregate->version ? 1 : 0;
}

/* The states up to the trusted one need no comparison. */
static void begin_at_trusted(struct aggregate *aggregate) {
    aggregate->begin = aggregate->trusted > aggregate->begin ? aggregate->trusted : aggregate->begin;
    while (aggregate->kept_count > 0 && aggregate->kept[aggregate->kept_count - 1] <= aggregate->trusted) {
        aggregate->kept_count--;
    }
}

static int read_beginning(struct run *run, const struct aggregate *aggregate, const struct gs_event_change *change,
                          struct gs_aggregate **ret_state) {
    struct gs_history_reader *reader = run->verify->reader;
    if (aggregate->begin == 0) {
        *ret_state = gs_aggregate_new(NULL);
        return 0;
    }
    int error =
        reader->methods->state(reader, change->aggregate_type, change->aggregate_id, aggregate->begin, &run->kept);
    if (error == 0) {
        error = gs_aggregate_decode(run->kept.state.bytes, run->kept.state.length, NULL, ret_state);
        error = error == 0 ? error : GS_ECORRUPT;
    }
    return error;
}

/* Runs before the aggregate's first event. Without a state to compare, it only checks that the beginning decodes. */
static int begin_rebuilding(struct run *run, struct aggregate *aggregate, const struct gs_event_change *change) {
    struct gs_aggregate *state = NULL;
    const int error = read_beginning(run, aggregate, change, &state);
    if (error != 0 || aggregate->kept_count == 0) {
        gs_aggregate_free(state);
        return error;
    }
    return gs_verify_state_hold(&run->memory, &aggregate->state, state);
}

/* `dropped`: the change is not in the index any more; `list`: what that says of the record, from the change on. */
static int get_aggregate(struct run *run, const struct gs_event_change *change, bool dropped, struct gs_slice list,
                         struct aggregate **ret_aggregate) {
    uint8_t bytes[GS_HISTORY_NAME_BYTES_MAX];
    struct gs_slice type = change->aggregate_type;
    struct gs_slice id = change->aggregate_id;
    const size_t length = gs_history_name(type, id, bytes).length;
    *ret_aggregate = (struct aggregate *)gs_table_find(&run->aggregates, gs_slice_make(bytes, length));
    if (*ret_aggregate != NULL) {
        return 0;
    }
    struct aggregate *aggregate = calloc(1, sizeof *aggregate + length);
    memcpy(aggregate->key, bytes, length);
    aggregate->entry.key = gs_slice_make(aggregate->key, length);
    aggregate->first = 1;
    gs_table_insert(&run->aggregates, &aggregate->entry);
    *(run->oldest != NULL ? &run->newest->next : &run->oldest) = aggregate;
    run->newest = aggregate;
    run->report->aggregates++;
    *ret_aggregate = aggregate;
    uint64_t first = 0;
    aggregate->is_foreign = gs_is_foreign(run->verify->scope, type, id);
    int error = aggregate->is_foreign ? 0 : list_kept(run, aggregate, change);
    if (error == 0 && gs_base_floor(&run->base, type) > 0) {
        error = find_first(run, change, dropped || aggregate->is_foreign, list, &first);
    }
    if (error != 0) {
        return error;
    }
    begin_late(run, aggregate, first);
    begin_at_trusted(aggregate);
    return aggregate->trusted > 0 && aggregate->kept_count == 0 ? 0 : begin_rebuilding(run, aggregate, change);
}

static bool encodes_as(const struct gs_aggregate *aggregate, struct gs_slice bytes) {
    struct gs_buffer encoded = {0};
    gs_aggregate_encode(aggregate, GS_ENCODE_FULL, &encoded);
    const bool is_equal = gs_slice_compare(gs_slice_make(encoded.bytes, encoded.length), bytes) == 0;
    gs_buffer_close(&encoded);
    return is_equal;
}

/* Equal states have equal canonical bytes; what may be cleaned up, a kept state may lack. */
static void is_same(const struct gs_aggregate *made, struct gs_slice kept, bool *ret_same) {
    struct gs_aggregate *other = NULL;
    struct gs_buffer left = {0};
    struct gs_buffer right = {0};
    bool decodes = gs_aggregate_decode(kept.bytes, kept.length, NULL, &other) == 0;
    if (decodes) {
        gs_aggregate_encode(made, GS_ENCODE_CANONICAL, &left);
        gs_aggregate_encode(other, GS_ENCODE_CANONICAL, &right);
    }
    *ret_same = decodes &&
                gs_slice_compare(gs_slice_make(left.bytes, left.length), gs_slice_make(right.bytes, right.length)) == 0;
    gs_buffer_close(&left);
    gs_buffer_close(&right);
    gs_aggregate_free(other);
}

/* The state that is kept of this version, against the one that the log makes. */
static int compare_kept(struct run *run, struct aggregate *aggregate, const struct gs_event_change *change) {
    const uint64_t version = aggregate->version;
    if (aggregate->kept[aggregate->kept_count - 1] != version) {
        return 0;
    }
    struct gs_history_reader *reader = run->verify->reader;
    bool same = true;
    aggregate->kept_count--;
    run->report->states++;
    int error = reader->methods->state(reader, change->aggregate_type, change->aggregate_id, version, &run->kept);
    error = error != 0 ? error : gs_verify_state_load(&run->memory, &aggregate->state);
    const struct gs_slice kept = gs_slice_make(run->kept.state.bytes, run->kept.state.length);
    if (error == 0 && !encodes_as(aggregate->state.aggregate, kept)) { /* most states have identical bytes */
        is_same(aggregate->state.aggregate, kept, &same);
    }
    if (!same) {
        find(run, "the checkpoint of %.*s at version %" PRIu64 ": it differs from the state rebuilt from the log",
             (int)aggregate->entry.key.length, (const char *)aggregate->entry.key.bytes, version);
    }
    return error != 0 ? error : run->memory.packer.error;
}

/* Continues with the aggregate's next change, if a checkpointed state remains to be compared. */
static int rebuild(struct run *run, struct aggregate *aggregate, const struct gs_event_change *change) {
    if (aggregate->kept_count == 0) {
        return 0;
    }
    int error = aggregate->version > aggregate->begin
                    ? gs_verify_state_apply(&run->memory, &aggregate->state, &change->delta)
                    : 0;
    error = error != 0 ? error : compare_kept(run, aggregate, change);
    if (aggregate->kept_count == 0) {
        gs_verify_state_release(&run->memory, &aggregate->state);
    }
    return error;
}

/* The finalizer of SplitMix64 (Steele, Lea and Flood, OOPSLA 2014). */
static uint64_t mix(uint64_t number) {
    number = (number ^ number >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    number = (number ^ number >> 27) * UINT64_C(0x94d049bb133111eb);
    return number ^ number >> 31;
}

static uint64_t hash_entry(struct gs_history_entry entry) {
    return mix(mix(mix(mix(entry.version) + entry.position) + entry.event) + entry.clock);
}

/* An origin's weight is odd, so that a sum can be divided by it modulo 2^64. */
static uint64_t weight(uint64_t origin_number) {
    return mix(origin_number) | 1;
}

static uint64_t divide(uint64_t sum, uint64_t odd) {
    uint64_t inverse = odd;
    for (int i = 0; i < 5; i++) { /* each step of Newton's method doubles the number of correct bits */
        inverse *= 2 - odd * inverse;
    }
    return sum * inverse;
}

static uint64_t sum_vector(const struct gs_version_vector *vector) {
    uint64_t sum = 0;
    for (uint32_t i = 0; i < vector->count; i++) {
        sum += weight(vector->pairs[i].origin) * vector->pairs[i].seq;
    }
    return sum;
}

/* Reads one entry off the version list; false if the index says something else than the log. A change raises only its
 * own origin's seq in the vector clock, so the sum grows by that origin's weight times a number up to that seq. */
static bool index_agrees(struct run *run, struct gs_slice *list, struct aggregate *aggregate, uint64_t own,
                         uint64_t seq) {
    struct gs_version_vector vector = {0};
    uint64_t version = 0;
    bool has_own = false;
    bool agrees = gs_version_number_read(list, &version) == 0 && gs_version_vector_read(list, &vector) == 0;
    for (uint32_t i = 0; i < vector.count; i++) {
        agrees = agrees && vector.pairs[i].origin > 0 && vector.pairs[i].origin <= run->numbers.count;
        has_own = has_own || (vector.pairs[i].origin == own && vector.pairs[i].seq == seq);
    }
    const uint64_t sum = sum_vector(&vector);
    const bool follows_removed = aggregate->first > 1 && aggregate->version == aggregate->first;
    agrees = agrees && (follows_removed || divide(sum - aggregate->listed_sum, weight(own)) <= seq);
    aggregate->listed_sum = sum;
    aggregate->indexed_sum = run->position <= run->report->indexed ? sum : aggregate->indexed_sum;
    gs_version_vector_close(&vector);
    return agrees && has_own && version == aggregate->version;
}

static bool skip_version(struct gs_slice *list) {
    struct gs_version_vector vector = {0};
    uint64_t version = 0;
    int error = gs_version_number_read(list, &version);
    error = error == 0 ? gs_version_vector_read(list, &vector) : error;
    gs_version_vector_close(&vector);
    return error == 0;
}

static void count_dropped(struct gs_verify_report *report, gs_hlc clock) {
    char time[25];
    gs_hlc_format(clock, time);
    uint32_t at = 0;
    while (at < report->dropped_count && memcmp(report->dropped[at].name, time, 7) != 0) {
        at++;
    }
    if (at == report->dropped_count) {
        gs_array_grow(NULL, &report->dropped, at, &report->dropped_capacity, 4, sizeof *report->dropped);
        report->dropped[report->dropped_count++] = (struct gs_verify_month){.events = 0};
        memcpy(report->dropped[at].name, time, 7);
    }
    report->dropped[at].events++;
}

/* The index is not to have the aggregate's newest version. */
static void add_gap(struct aggregate *aggregate) {
    uint32_t count = aggregate->gap_count;
    if (count > 0 && aggregate->gaps[count - 1].last + 1 == aggregate->version) {
        aggregate->gaps[count - 1].last++;
        return;
    }
    gs_array_grow(NULL, &aggregate->gaps, count, &aggregate->gap_capacity, 1, sizeof *aggregate->gaps);
    aggregate->gaps[aggregate->gap_count++] = (struct gap){.first = aggregate->version, .last = aggregate->version};
}

static int apply_events(struct run *run, uint64_t position, const struct gs_batch_head *head,
                        const struct gs_event *events) {
    const bool has_versions = run->has_versions;
    struct gs_slice list = run->window[position - run->window_first].versions;
    const uint64_t own = gs_vector_seq(&run->numbers, &head->origin);
    bool agrees = !has_versions || own > 0;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < head->count; i++) {
        bool dropped = false;
        error = is_dropped(run, position, events[i].clock, &dropped);
        bool counted = false;
        for (uint32_t j = 0; error == 0 && j < events[i].change_count; j++) {
            struct aggregate *aggregate = NULL;
            if (position <= gs_base_floor(&run->base, events[i].changes[j].aggregate_type)) {
                agrees = agrees && (!has_versions || skip_version(&list));
                continue; /* the record is there for another aggregate's sake */
            }
            if (dropped && !counted) {
                count_dropped(run->report, events[i].clock);
            }
            counted = true;
            error = get_aggregate(run, &events[i].changes[j], dropped, list, &aggregate);
            if (error == 0) {
                aggregate->version++;
                if (dropped) {
                    add_gap(aggregate);
                }
            }
            if (error == 0 && has_versions) {
                agrees = index_agrees(run, &list, aggregate, own, events[i].changes[j].delta.seq) && agrees;
            }
            if (error == 0 && !dropped && position <= run->report->indexed) {
                aggregate->entries_sum +=
                    hash_entry((struct gs_history_entry){aggregate->version, position, i, events[i].clock});
            }
            if (error == 0) {
                aggregate->later += position > run->report->indexed ? 1 : 0;
                aggregate->low_version =
                    position <= run->verify->checkpoint_low ? aggregate->version : aggregate->low_version;
                error = rebuild(run, aggregate, &events[i].changes[j]);
            }
        }
        run->report->events++;
    }
    if (error == 0 && (!agrees || (has_versions && list.length > 0))) {
        find(run, "record %" PRIu64 ": the index does not match it" REMEDY, position);
    }
    return error;
}

/* A good signature vouches for all that leads to it. A bad one is a finding if no good one follows, and at an anchor,
 * whose signature every node has checked when it took the batch. */
static int check_signature(struct run *run, uint64_t position, const struct gs_batch_head *head,
                           const gs_public_key *key) {
    if (gs_batch_verify(head, key) == 0) {
        gs_vector_remove(&run->unproved, &head->origin);
        return 0;
    }
    if (gs_run_is_anchor(head)) {
        find(run, "record %" PRIu64 ": its signature is invalid", position);
        return 0;
    }
    struct gs_head bad = {.origin = head->origin, .seq = position};
    return gs_vector_find(&run->unproved, &head->origin) == NULL ? gs_vector_set(&run->unproved, &bad) : 0;
}

static void name_unproved(struct run *run) {
    for (uint32_t i = 0; i < run->unproved.count; i++) {
        find(run, "record %" PRIu64 ": its signature is invalid, and no later signature covers it",
             run->unproved.heads[i].seq);
    }
    gs_vector_close(&run->unproved);
}

static int check_head(struct run *run, uint64_t position, const struct gs_batch_head *head) {
    static const gs_hash none;
    const struct gs_head *last = gs_vector_find(&run->heads, &head->origin);
    uint64_t seq = last != NULL ? last->seq : 0;
    bool whole = position > run->base.position; /* before it, records between two of an origin may be gone */
    if ((whole || head->first_seq == seq + 1) &&
        gs_batch_check_chain(head, seq, last != NULL ? &last->hash : &none) != 0) {
        find(run, "record %" PRIu64 ": it does not continue its origin's hash chain", position);
    }
    for (uint32_t i = 0; whole && i < head->dep_count; i++) {
        struct gs_head dep;
        gs_batch_dep(head, i, &dep);
        if (gs_vector_seq(&run->heads, &dep.origin) < dep.seq) {
            find(run, "record %" PRIu64 ": one of its dependencies does not precede it in the log", position);
            break;
        }
    }
    const struct gs_trust *trust = run->verify->trust;
    if (trust != NULL) {
        const struct gs_trust_entry *key = gs_trust_find_origin(trust, &head->origin, &head->incarnation);
        if (key == NULL) {
            run->report->lacks_key = true;
            find(run, "record %" PRIu64 ": no key in the trust file belongs to its origin", position);
        } else if (position > run->trusted) {
            return check_signature(run, position, head, &key->key);
        }
    }
    return 0;
}

static void add_key(struct run *run, struct gs_history_key key) {
    gs_buffer_append(&run->keys, &key, sizeof key);
}

static uint32_t count_keys(const struct run *run) {
    return (uint32_t)(run->keys.length / sizeof(struct gs_history_key));
}

static void announce_keys(struct run *run) {
    struct gs_history_reader *reader = run->verify->reader;
    if (reader->methods->expect_keys != NULL) {
        reader->methods->expect_keys(reader, (const void *)run->keys.bytes, count_keys(run));
    }
    run->keys.length = 0;
}

/* A change needs the store if it is its aggregate's first, or if it makes the version of a checkpointed state. */
static void foresee(struct run *run, uint64_t position, const struct gs_event_change *change) {
    uint8_t bytes[GS_HISTORY_NAME_BYTES_MAX];
    const struct gs_slice type = change->aggregate_type, id = change->aggregate_id;
    if (run->verify->reader->methods->expect_keys == NULL || position <= gs_base_floor(&run->base, type)) {
        return;
    }
    struct aggregate *aggregate = (struct aggregate *)gs_table_find(&run->aggregates, gs_history_name(type, id, bytes));
    if (aggregate == NULL) {
        add_key(run, (struct gs_history_key){type, id, UINT64_MAX});
    } else if (aggregate->kept_count > 0) {
        aggregate->ahead = (aggregate->ahead > aggregate->version ? aggregate->ahead : aggregate->version) + 1;
        if (aggregate->ahead == aggregate->kept[aggregate->kept_count - 1]) {
            add_key(run, (struct gs_history_key){type, id, aggregate->ahead});
        }
    }
}

static struct gs_slice copy_to_window(struct run *run, const struct gs_buffer *buffer) {
    return gs_slice_make(gs_arena_copy(&run->arena, buffer->bytes, buffer->length), buffer->length);
}

static int decode(struct run *run, uint64_t position, struct record *record) {
    int error = gs_record_parse_head(copy_to_window(run, &run->record), &record->parts, &record->head);
    error = error != 0 ? error : gs_batch_decode(&record->head, &run->arena, &record->events);
    for (uint32_t i = 0; error == 0 && i < record->head.count; i++) {
        for (uint32_t j = 0; j < record->events[i].change_count; j++) {
            foresee(run, position, &record->events[i].changes[j]);
        }
    }
    return error;
}

static void read_window(struct run *run, uint64_t first, uint64_t last) {
    struct gs_history_reader *reader = run->verify->reader;
    size_t bytes = 0;
    int error = 0;
    gs_arena_close(&run->arena);
    run->window = gs_arena_alloc(&run->arena, WINDOW_RECORDS * sizeof *run->window);
    run->window_first = run->window_end = first;
    while (error != GS_EIO && run->window_end <= last && run->window_end - first < WINDOW_RECORDS &&
           bytes < WINDOW_BYTES && count_keys(run) < WINDOW_KEYS) {
        const uint64_t position = run->window_end++;
        struct record *record = &run->window[position - first];
        *record = (struct record){};
        run->record.length = run->versions.length = 0;
        error = record->read_error = reader->methods->record(reader, position, &run->record);
        if (error == 0) {
            error = record->versions_error = reader->methods->versions(reader, position, &run->versions);
            record->versions = copy_to_window(run, &run->versions);
            record->decode_error = decode(run, position, record);
        }
        bytes += run->record.length;
    }
    announce_keys(run);
}

static int check_record(struct run *run, uint64_t position, const struct record *record) {
    const struct gs_record parts = record->parts;
    const struct gs_batch_head head = record->head;
    struct gs_event *events = record->events;
    int error = record->decode_error;
    if (error != 0) {
        find(run, "record %" PRIu64 ": %s", position, gs_error_message(error));
        return 0;
    }
    error = check_head(run, position, &head);
    if (gs_record_attach(&parts, events, head.count) != 0) {
        find(run, "record %" PRIu64 ": its event data does not match the signed hash", position);
    } else if (gs_removals_verify(run->verify->trust, &head, events) != 0) {
        find(run, "record %" PRIu64 ": a change was removed without a valid signature of a trusted key", position);
    }
    struct gs_head now = {.origin = head.origin, .seq = gs_batch_last_seq(&head), .hash = head.hash};
    error = error != 0 ? error : gs_vector_set(&run->heads, &now);
    return error != 0 ? error : apply_events(run, position, &head, events);
}

static int look_at(struct run *run, uint64_t position) {
    run->position = position;
    const struct record *record = &run->window[position - run->window_first];
    int error = record->read_error;
    if (error == GS_ENOTFOUND && position <= run->base.position) {
        run->report->gone++;
        return 0;
    }
    if (error == GS_ECORRUPT || error == GS_ENOTFOUND) {
        run->report->has_damaged_records = true;
        find(run, "record %" PRIu64 ": %s", position,
             error == GS_ENOTFOUND ? "it is missing" : "its checksum does not match");
        return 0;
    }
    if (error == 0) { /* SQLite stores version lists ahead of the rest of the index */
        error = record->versions_error;
        run->has_versions = error == 0 || position <= run->report->indexed;
        if (error == GS_ENOTFOUND && run->has_versions) {
            find(run, "record %" PRIu64 ": the index does not contain it" REMEDY, position);
        }
        error = error == GS_ENOTFOUND ? 0 : error;
    }
    if (error == 0) {
        error = check_record(run, position, record);
    }
    run->report->records++;
    return error;
}

static void close_run(struct run *run) {
    while (run->oldest != NULL) {
        struct aggregate *aggregate = run->oldest;
        run->oldest = aggregate->next;
        gs_verify_state_release(&run->memory, &aggregate->state);
        free(aggregate->kept);
        free(aggregate->gaps);
        free(aggregate);
    }
    gs_verify_memory_close(&run->memory);
    gs_table_close(&run->aggregates);
    gs_vector_close(&run->heads);
    gs_vector_close(&run->numbers);
    gs_base_close(&run->base);
    gs_arena_close(&run->arena);
    gs_buffer_close(&run->keys);
    gs_buffer_close(&run->record);
    gs_buffer_close(&run->versions);
    gs_buffer_close(&run->kept.state);
}

static void find_in_index(struct run *run, struct gs_slice type, struct gs_slice id) {
    if (!gs_id_valid(type) || !gs_id_valid(id)) {
        type = id = gs_slice_make("?", 1);
    }
    find(run, "the index of %.*s/%.*s: it does not match the aggregate's events" REMEDY, (int)type.length,
         (const char *)type.bytes, (int)id.length, (const char *)id.bytes);
}

/* The version that is due, behind what was dropped. */
static uint64_t pass_gaps(const struct aggregate *aggregate, uint32_t *gap, uint64_t next) {
    while (*gap < aggregate->gap_count && aggregate->gaps[*gap].first <= next) {
        next = aggregate->gaps[(*gap)++].last + 1;
    }
    return next;
}

static struct gs_history_key key_of(const struct gs_table_entry *entry) {
    const uint8_t *name = entry->key.bytes;
    const size_t slash = (size_t)((const uint8_t *)memchr(name, '/', entry->key.length) - name);
    return (struct gs_history_key){.type = gs_slice_make(name, slash),
                                   .id = gs_slice_make(name + slash + 1, entry->key.length - slash - 1)};
}

/* The index has each version of an aggregate up to its end exactly once, except for those that were dropped. */
static int check_entries(struct run *run, const struct aggregate *aggregate) {
    struct gs_history_reader *reader = run->verify->reader;
    const struct gs_slice type = key_of(&aggregate->entry).type, id = key_of(&aggregate->entry).id;
    struct gs_history_entry *entries = malloc(ENTRIES_PAGE * sizeof *entries);
    struct gs_history_range range = {.first = 0, .last = UINT64_MAX};
    uint64_t next = aggregate->first;
    uint32_t count = ENTRIES_PAGE;
    uint32_t gap = 0;
    uint64_t sum = 0;
    bool agrees = true;
    int error = 0;
    while (error == 0 && agrees && count == ENTRIES_PAGE) {
        error = reader->methods->entries(reader, type, id, &range, entries, ENTRIES_PAGE, &count);
        for (uint32_t i = 0; error == 0 && agrees && i < count; i++) {
            next = pass_gaps(aggregate, &gap, next);
            agrees = entries[i].version == next++;
            sum += hash_entry(entries[i]);
        }
        range.first = next;
    }
    next = agrees ? pass_gaps(aggregate, &gap, next) : next;
    free(entries);
    uint64_t version = next - 1;
    error = error == 0 && next > aggregate->first ? reader->methods->version(reader, type, id, &version) : error;
    if (error == 0 && (!agrees || next != aggregate->version - aggregate->later + 1)) {
        find(run,
             "the index of %.*s: version %" PRIu64 " is missing, or the index has more versions than the log" REMEDY,
             (int)aggregate->entry.key.length, (const char *)aggregate->entry.key.bytes, agrees ? next : next - 1);
    } else if (error == 0 && (sum != aggregate->entries_sum || version != next - 1)) {
        find_in_index(run, type, id);
    }
    return error;
}

/* Sets `*ret_aggregate` to NULL if the log has no event of the row's aggregate. False if the name is invalid. */
static bool look_up(const struct run *run, const struct gs_keep_state *row, const struct aggregate **ret_aggregate) {
    uint8_t bytes[GS_HISTORY_NAME_BYTES_MAX];
    if (!gs_id_valid(row->type) || !gs_id_valid(row->id)) {
        return false;
    }
    *ret_aggregate =
        (const struct aggregate *)gs_table_find(&run->aggregates, gs_history_name(row->type, row->id, bytes));
    return true;
}

/* Whether this run compares the index with the state of an aggregate that has no events in the log. */
static bool compares_removed(const struct run *run, const struct gs_keep_state *row) {
    return run->trusted == 0 && run->report->indexed >= run->base.position &&
           gs_base_floor(&run->base, row->type) > 0 && !gs_is_foreign(run->verify->scope, row->type, row->id);
}

/* A state's context has its vector clock, except for the origins that an erasure or a compaction has removed. */
static int fits_state(struct run *run, const struct gs_keep_state *row, const struct gs_version_vector *vector,
                      bool *fits) {
    struct gs_history_reader *reader = run->verify->reader;
    struct gs_aggregate *state = NULL;
    int error = reader->methods->state(reader, row->type, row->id, UINT64_MAX, &run->kept);
    *fits = *fits && (error != 0 || run->kept.version == row->version);
    error =
        error != 0 ? error : gs_aggregate_decode_context(run->kept.state.bytes, run->kept.state.length, NULL, &state);
    for (uint32_t i = 0; error == 0 && *fits && i < vector->count; i++) {
        gs_origin origin;
        *fits = reader->methods->origin(reader, vector->pairs[i].origin, &origin) == 0;
        const uint64_t seq = *fits ? gs_context_seq(gs_aggregate_context(state), &origin) : 0;
        *fits = *fits && (seq == 0 || seq == vector->pairs[i].seq);
    }
    gs_aggregate_free(state);
    return error == GS_EIO ? error : 0;
}

/* In SQLite, the row can be older or newer than the end of the index. */
static int check_index_row(void *context, struct gs_keep_state *row, struct gs_slice bytes) {
    struct run *run = context;
    const struct aggregate *aggregate = NULL;
    struct gs_version_vector vector = {0};
    int error = gs_version_vector_read(&bytes, &vector);
    bool fits = error == 0 && bytes.length == 0 && look_up(run, row, &aggregate);
    error = 0;
    if (fits && aggregate != NULL) {
        const bool is_at_end =
            row->version == aggregate->version - aggregate->later && row->version >= aggregate->first;
        fits = row->version <= aggregate->version && (!is_at_end || sum_vector(&vector) == aggregate->indexed_sum);
    } else if (fits && compares_removed(run, row)) {
        error = fits_state(run, row, &vector, &fits);
    }
    if (error == 0 && !fits) {
        find_in_index(run, row->type, row->id);
    }
    gs_version_vector_close(&vector);
    return error;
}

static int check_state_row(void *context, struct gs_keep_state *row, struct gs_slice marks) {
    struct run *run = context;
    struct gs_history_reader *reader = run->verify->reader;
    const struct aggregate *aggregate = NULL;
    uint64_t version = row->version;
    if (!look_up(run, row, &aggregate) || gs_is_foreign(run->verify->scope, row->type, row->id)) {
        return 0;
    }
    gs_kept_marks_read(marks, row);
    /* The marks of a damaged state do not match either. */
    if (marks.length > 0 && !row->marks.known &&
        reader->methods->state(reader, row->type, row->id, row->version, &run->kept) == 0) {
        find(run, "the checkpoint of %.*s/%.*s at version %" PRIu64 ": its marks are damaged" REMEDY,
             (int)row->type.length, (const char *)row->type.bytes, (int)row->id.length, (const char *)row->id.bytes,
             row->version);
    }
    const bool is_indexed = aggregate == NULL && row->position <= run->report->indexed && compares_removed(run, row);
    const int error = is_indexed ? reader->methods->version(reader, row->type, row->id, &version) : 0;
    if (error == 0 && version == 0) {
        find_in_index(run, row->type, row->id);
    }
    return error;
}

static int check_rows(struct run *run) {
    const struct gs_derived_visitor visitors[] = {{false, check_index_row, run}, {true, check_state_row, run}};
    int error = 0;
    for (int i = 0; error == 0 && run->verify->engine->visit_derived != NULL && i < 2; i++) {
        error = run->verify->engine->visit_derived(run->verify->reader, &visitors[i]);
    }
    return error;
}

/* The origins after a damaged one stay without a number, which the check of each record then reports. */
static int read_numbers(struct run *run) {
    struct gs_history_reader *reader = run->verify->reader;
    int error = 0;
    for (uint32_t number = 1; error == 0; number++) {
        struct gs_head head = {.seq = number};
        error = reader->methods->origin(reader, number, &head.origin);
        error = error != 0 ? error : gs_vector_set(&run->numbers, &head);
    }
    return error == GS_ENOTFOUND || error == GS_ECORRUPT ? 0 : error;
}

/* Kept states that no version of the log came to, and versions that are missing from the index. */
static int check_aggregates(struct run *run) {
    const struct aggregate *ahead = run->oldest;
    int error = 0;
    for (const struct aggregate *aggregate = ahead; error == 0 && aggregate != NULL; aggregate = aggregate->next) {
        if (aggregate == ahead) {
            for (; ahead != NULL && count_keys(run) < WINDOW_KEYS; ahead = ahead->next) {
                add_key(run, key_of(&ahead->entry));
            }
            announce_keys(run);
        }
        const struct gs_table_entry *entry = &aggregate->entry;
        error = check_entries(run, aggregate);
        if (!aggregate->is_foreign && aggregate->newest_kept < aggregate->low_version) {
            find(run, "the checkpoint of %.*s is missing or outdated: it must include version %" PRIu64,
                 (int)entry->key.length, (const char *)entry->key.bytes, aggregate->low_version);
        }
        const uint64_t left = aggregate->kept_count > 0 ? aggregate->kept[aggregate->kept_count - 1] : 0;
        if (left > 0 || aggregate->trusted > aggregate->version) {
            find(run, "the checkpoint of %.*s at version %" PRIu64 ": the log has no such version",
                 (int)entry->key.length, (const char *)entry->key.bytes, left > 0 ? left : aggregate->trusted);
        }
    }
    return error;
}

/* From here on the log is whole. */
static int begin_at_base(struct run *run) {
    int error = gs_base_complete(&run->base, &run->heads);
    if (error == GS_ECORRUPT) {
        find(run, "the base of the truncated log: its heads do not match the records before it");
    }
    return error == GS_ECORRUPT ? 0 : error;
}

/* The newest hash of an origin covers all of its earlier events. */
static void hash_heads(const struct run *run, gs_hash *ret_hash) {
    struct gs_buffer bytes = {0};
    gs_buffer_byte(&bytes, run->verify->trust != NULL ? 1 : 0);
    for (uint32_t i = 0; i < run->heads.count; i++) {
        gs_buffer_append(&bytes, run->heads.heads[i].hash.bytes, GS_HASH_SIZE);
    }
    gs_hash_bytes("gs-verified-v1", bytes.bytes, bytes.length, ret_hash);
    gs_buffer_close(&bytes);
}

/* Runs after each record. Up to the base, the heads are incomplete, so no prefix ends there. */
static void note_prefix(struct run *run) {
    gs_hash heads;
    const bool is_settled = run->position == run->verify->settled && run->position > run->base.position;
    if (!is_settled && run->position != run->trusted) {
        return;
    }
    hash_heads(run, &heads);
    if (is_settled) {
        run->report->verified = (struct gs_verified_prefix){.position = run->position, .heads = heads};
    }
    run->has_other_prefix =
        run->position == run->trusted && memcmp(&heads, &run->verify->earlier.heads, sizeof heads) != 0;
}

static int run_once(const struct gs_verify *verify, uint64_t trusted, struct gs_verify_report *ret_report,
                    bool *ret_has_other_prefix) {
    struct run run = {.verify = verify, .report = ret_report};
    run.memory = (struct gs_verify_memory){.limit = gs_cache_budget_total() / STATES_SHARE_OF_BUDGET,
                                           .directory = verify->temporary_directory,
                                           .problem = &ret_report->obstacle};
    randombytes_buf(run.aggregates.secret, sizeof run.aggregates.secret);
    uint64_t last = 0;
    int error = verify->reader->methods->extent(verify->reader, &last, &ret_report->indexed);
    error = error == 0 ? verify->reader->methods->base(verify->reader, &run.base) : error;
    error = error == 0 ? read_numbers(&run) : error;
    ret_report->base = run.base.position;
    ret_report->verified_earlier = run.trusted = trusted > run.base.position && trusted <= last ? trusted : 0;
    for (uint64_t position = 1; error == 0 && !run.has_other_prefix && position <= last; position++) {
        if (position >= run.window_end) {
            read_window(&run, position, last);
        }
        if (position == run.base.position + 1) {
            error = begin_at_base(&run);
        }
        error = error == 0 ? look_at(&run, position) : error;
        if (error == 0) {
            note_prefix(&run);
        }
        verify->progress(verify->context, position);
    }
    name_unproved(&run);
    if (error == 0 && !run.has_other_prefix) {
        error = check_aggregates(&run);
        error = error == 0 ? check_rows(&run) : error;
    }
    if (error == GS_ECORRUPT && verify->reader->index_is_damaged) {
        find(&run, "the index cannot be read, so the verification is incomplete" REMEDY);
        error = 0;
    }
    ret_report->origins = run.heads.count;
    *ret_has_other_prefix = run.has_other_prefix;
    close_run(&run);
    return error;
}

int gs_verify_run(const struct gs_verify *verify, struct gs_verify_report *ret_report) {
    bool has_other_prefix = false;
    /* A report that has findings already, such as those of gs_verify_checkpoint, should name all the damage. */
    const uint64_t trusted = ret_report->findings == 0 ? verify->earlier.position : 0;
    const int error = run_once(verify, trusted, ret_report, &has_other_prefix);
    if (error != 0 || !has_other_prefix) {
        return error;
    }
    gs_verify_report_close(ret_report);
    return run_once(verify, 0, ret_report, &has_other_prefix);
}
