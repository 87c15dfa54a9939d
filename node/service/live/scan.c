#include "node/service/live/scan.h"

#include "node/base/clock.h"
#include "node/history/locate.h"
#include "node/service/live/cached_reader.h"

enum {
    /* Work is counted in changes of cached summaries that were compared. */
    WORK_MAX = 262144,
    RECORD_WORK = 4,      /* a cached summary */
    STORE_WORK = 256,     /* a record or an index entry that is read from the store */
    NEAR_RECORDS = 256,   /* up to this many records are scanned without the index */
    NAME_RECORDS = 8,     /* the addition to that limit for each aggregate that would need a lookup */
    LOOKUPS_MIN = 16,     /* a live query looks up this many changes in the store before it indexes its backlog, */
    LOOKUP_RECORDS = 256, /* and one more for so many records of it, so that a few changes cause no long scan */
    FACTS_MAX = 750000,   /* of that index, in a table of 24 MiB; a change needs two to four */
    BACKLOG_MS = 10000,   /* an index that was unused for this long is replaced */
    NAMES_MAX = GS_LIVE_QUERY_AGGREGATES_MAX
};

uint64_t gs_scan_floor(const struct gs_hub *hub, const struct gs_live_query *query) {
    uint64_t floor = 0;
    for (uint32_t i = 0; hub->tail.base.position > 0 && i < query->selector_count; i++) {
        uint64_t own = gs_base_floor(&hub->tail.base, query->selectors[i].type);
        floor = own > floor ? own : floor;
    }
    return floor;
}

int gs_scan_newest(struct gs_scan *scan, const struct gs_journal_change *change, uint64_t *ret_version) {
    struct gs_hub *hub = scan->hub;
    const struct gs_recent_item *item = gs_recent_find(&hub->recent, change->hash, change->type, change->id);
    const struct gs_backlog *backlog = &hub->caches.backlog;
    const uint64_t indexed =
        backlog->last >= gs_recent_floor(&hub->recent) ? gs_backlog_newest(backlog, change->hash) : 0;
    if (item != NULL || indexed >= change->version) {
        *ret_version = item != NULL ? item->version : indexed;
        return 0;
    }
    gs_live_query_note_ahead(scan->query, hub->iterations); /* the index may be ahead of the hub */
    scan->work += STORE_WORK;
    struct gs_history_reader *reader = hub->tail.past.reader;
    int error = reader->methods->version(reader, change->type, change->id, ret_version);
    return error == 0 && *ret_version < change->version ? GS_EGONE : error;
}

static int load(struct gs_scan *scan, uint64_t position, const struct gs_journal_record **ret_summary) {
    struct gs_hub *hub = scan->hub;
    *ret_summary = gs_journal_find(&hub->caches.journal, position);
    scan->work += *ret_summary != NULL ? RECORD_WORK : STORE_WORK;
    if (*ret_summary != NULL) {
        return 0;
    }
    int error = gs_tail_check(&hub->tail, gs_event_cursor_seek(&hub->tail.cursor, position, 0));
    const bool with_events = gs_hub_is_late(hub) || scan->query->unindexed >= LOOKUPS_MIN;
    error = error == 0 ? gs_journal_add(&hub->caches.journal, &hub->recent, &hub->tail.cursor, with_events, ret_summary)
                       : error;
    scan->work += error == 0 ? (uint64_t)(*ret_summary)->change_count * RECORD_WORK : 0;
    return error;
}

int gs_scan_reload(struct gs_scan *scan) {
    int error = load(scan, scan->progress->position, &scan->record);
    scan->change = error == 0 ? &scan->record->changes[scan->progress->index] : NULL;
    return error;
}

/* Extends the index to the tail, and then backward. It thus has the newest version of each aggregate even when it is
 * full. A record that cannot be read ends the index, and the live query meets the error when it gets there. */
static int extend_backlog(struct gs_scan *scan) {
    struct gs_backlog *backlog = &scan->hub->caches.backlog;
    const struct gs_tail *tail = &scan->hub->tail;
    while (backlog->facts.count < FACTS_MAX) {
        const struct gs_journal_record *record = NULL;
        const uint64_t next = backlog->last == 0               ? tail->position
                              : backlog->last < tail->position ? backlog->last + 1
                                                               : backlog->first - 1;
        if (scan->work >= WORK_MAX) {
            return GS_EBUSY;
        }
        if ((next < backlog->first && next < scan->progress->position) || load(scan, next, &record) != 0) {
            break;
        }
        gs_backlog_add(backlog, record);
        backlog->used_ms = gs_mono_ms();
    }
    return gs_scan_reload(scan);
}

int gs_scan_index(struct gs_scan *scan) {
    struct gs_backlog *backlog = &scan->hub->caches.backlog;
    const struct gs_tail *tail = &scan->hub->tail;
    const struct gs_journal_change *change = scan->change;
    const uint64_t position = scan->progress->position;
    if (backlog->first <= position && position <= backlog->last) {
        backlog->used_ms = gs_mono_ms();
        return 0;
    }
    if (gs_cached_reader_version_before(tail->reader, change->type, change->id, position, &(uint64_t){0}) ||
        ++scan->query->unindexed < LOOKUPS_MIN + ((tail->position - position) / LOOKUP_RECORDS)) {
        return 0;
    }
    if (gs_mono_ms() - backlog->used_ms > BACKLOG_MS) {
        gs_shown_close(&backlog->facts);
        backlog->first = backlog->last = 0;
    }
    return extend_backlog(scan);
}

static bool is_in_window(const struct gs_live_progress *progress, const struct gs_shown_item *shown) {
    return progress->window_end != 0 && shown->window == progress->window;
}

/* The aggregates that may have a change for the live query. */
struct names {
    struct name {
        uint64_t hash;
        struct gs_slice type, id;
    } items[NAMES_MAX];
    uint32_t count;
    bool complete;
};

static void add_name(struct names *names, uint64_t hash, struct gs_slice type, struct gs_slice id) {
    names->complete = names->count < NAMES_MAX;
    if (names->complete) {
        names->items[names->count++] = (struct name){.hash = hash, .type = type, .id = id};
    }
}

/* Returns true if a state or a merged change has covered the aggregate's newest change, outside a merge window. */
static bool is_sent(const struct gs_scan *scan, const struct gs_recent_item *item) {
    const struct gs_shown_item *shown = gs_shown_find(&scan->query->shown, item->hash);
    return shown != NULL && shown->version >= item->version && scan->progress->window_end == 0;
}

static void find_names(struct gs_scan *scan, struct names *names) {
    const struct gs_live_query *query = scan->query;
    const struct gs_recent *recent = &scan->hub->recent;
    uint64_t tick = scan->progress->position << GS_TICK_BITS;
    bool reaches = scan->progress->position > gs_recent_floor(recent);
    names->count = 0;
    names->complete = reaches || !query->has_patterns;
    for (uint32_t i = 0; !query->has_patterns && i < query->selector_count; i++) {
        const struct gs_selector *selector = &query->selectors[i];
        const struct gs_recent_item *item = gs_recent_find(recent, selector->hash, selector->type, selector->id);
        if (!reaches || (item != NULL && item->changed > tick && !is_sent(scan, item))) {
            add_name(names, selector->hash, selector->type, selector->id);
        }
    }
    for (uint32_t at = gs_recent_after(recent, tick);
         query->has_patterns && names->complete && at < recent->order_count; at++) {
        const struct gs_recent_item *item = recent->order[at].item;
        if (item->changed == recent->order[at].tick &&
            gs_live_query_wants(query, item->hash, item->type_hash, gs_recent_type(item), gs_recent_id(item))) {
            add_name(names, item->hash, gs_recent_type(item), gs_recent_id(item));
        }
    }
}

/* Lowers `*position` to the record with the aggregate's next change that has to be examined. */
static int find_next_change(struct gs_scan *scan, const struct name *name, uint64_t *position) {
    struct gs_history_reader *reader = scan->hub->tail.past.reader;
    const struct gs_live_progress *progress = scan->progress;
    const struct gs_shown_item *shown = gs_shown_find(&scan->query->shown, name->hash);
    struct gs_history_entry entry;
    uint64_t newest = 0;
    uint64_t version = 0;
    scan->work += STORE_WORK;
    int error = reader->methods->version(reader, name->type, name->id, &newest);
    if (error == 0 && newest > 0 &&
        !gs_cached_reader_version_before(reader, name->type, name->id, progress->position, &version)) {
        error = gs_locate_before(reader, name->type, name->id, progress->position, 0, newest, &version);
    }
    if (shown != NULL && shown->version > version && (progress->window_end == 0 || is_in_window(progress, shown))) {
        version = shown->version;
    }
    if (error == 0 && version < newest) {
        const struct gs_history_range range = {.first = version + 1, .last = newest};
        error = gs_locate_version(reader, name->type, name->id, range, &entry);
        *position = error == 0 && entry.position < *position ? entry.position : *position;
        error = error == GS_ENOTFOUND ? GS_EGONE : error;
    }
    return error;
}

/* Where few aggregates have changed in many records, the index says which record comes next. Attempts are spaced so
 * that they cost no more than the scan between them. */
static int skip_records(struct gs_scan *scan) {
    struct gs_live_progress *progress = scan->progress;
    uint64_t end = progress->window_end != 0 ? progress->window_end : scan->hub->tail.position + 1;
    uint64_t left = end - progress->position;
    struct names names;
    progress->skip_at = progress->position + NEAR_RECORDS;
    if (left <= (scan->query->has_patterns ? NEAR_RECORDS : scan->query->selector_count)) {
        return 0;
    }
    find_names(scan, &names);
    uint64_t worth = NEAR_RECORDS + ((uint64_t)names.count * NAME_RECORDS);
    progress->skip_at = progress->position + worth;
    if (!names.complete || (names.count > 0 && left <= worth)) {
        return 0;
    }
    int error = 0;
    for (uint32_t i = 0; i < names.count && error == 0 && end > progress->position; i++) {
        error = find_next_change(scan, &names.items[i], &end);
    }
    const struct gs_tail *tail = &scan->hub->tail;
    if (error == 0 && end > tail->position && progress->window_end == 0) {
        gs_live_progress_pass_heads(progress, tail->heads, tail->head_count);
    }
    if (error == 0 && end > progress->position) {
        gs_live_progress_skip(progress, end);
        progress->skip_at = end + 1 + ((uint64_t)names.count * NAME_RECORDS);
    }
    return error;
}

/* Counts the aggregate's events in the window, from one end of `range` on until the first that is outside. Before the
 * current change (`descending`), only those count that were passed in the window. */
static int count_in_window(struct gs_scan *scan, const struct name *name, const struct gs_history_range *range,
                           uint32_t enough, uint32_t *count) {
    struct gs_history_reader *reader = scan->hub->tail.past.reader;
    struct gs_history_entry entries[GS_SINGLE_CHANGES_MAX + 1];
    uint32_t found = 0;
    scan->work += STORE_WORK;
    int error = reader->methods->entries(reader, name->type, name->id, range, entries, enough - *count, &found);
    for (uint32_t i = 0; i < found && error == 0 && entries[i].position <= scan->hub->tail.position; i++) {
        const struct gs_journal_record *record = NULL;
        error = load(scan, entries[i].position, &record);
        const struct gs_origin_progress *entry =
            error == 0 ? gs_live_progress_find(scan->progress, &record->origin) : NULL;
        uint64_t seq = entry != NULL ? record->first_seq + entries[i].event : 0;
        if (entry == NULL || seq < entry->first || seq > entry->limit ||
            (range->descending && (entry->first == 0 || seq > entry->passed))) {
            break;
        }
        ++*count;
    }
    return error == GS_ENOTFOUND ? 0 : error;
}

/* Determines and records whether an earlier connection has sent a merged change of the aggregate (progress.h). If that
 * is uncertain, the change is repeated, so it is never lost. Uses the journal. */
static int examine_inherited(struct gs_scan *scan, const struct gs_journal_change *change) {
    struct gs_live_query *query = scan->query;
    struct gs_journal_name copy;
    gs_journal_name_copy(change, &copy);
    const struct name name = {.hash = change->hash, .type = copy.type, .id = copy.id};
    const struct gs_history_range before = {.first = 1, .last = change->version - 1, .descending = true};
    const struct gs_history_range after = {.first = change->version, .last = change->version + GS_SINGLE_CHANGES_MAX};
    uint32_t enough = gs_live_query_merges_all(query) ? 1 : GS_SINGLE_CHANGES_MAX + 1;
    uint32_t count = 0;
    uint64_t newest = 0;
    int error = gs_scan_newest(scan, change, &newest);
    if (error == 0 && before.last > 0 && newest >= enough) {
        error = count_in_window(scan, &name, &before, enough, &count);
    }
    if (error == 0 && count > 0 && count < enough) {
        error = count_in_window(scan, &name, &after, enough, &count);
    }
    const struct gs_shown_item shown = {
        .hash = name.hash, .window = scan->progress->window, .covers_window = count >= enough};
    if (error == 0) {
        gs_shown_put(&query->shown, &shown);
    }
    return error;
}

/* Passes a change that a state or a merged change has covered already. */
static int pass_shown(struct gs_scan *scan, const struct gs_shown_item *shown, uint32_t index) {
    uint64_t newest = 0;
    bool is_older = scan->progress->window_end != 0 && !is_in_window(scan->progress, shown);
    int error = is_older ? gs_scan_newest(scan, &scan->record->changes[index], &newest) : 0;
    if (error == 0) {
        gs_live_progress_pass(scan->progress, scan->record, index + 1);
    }
    if (error == 0 && shown->version < newest) {
        gs_live_progress_restart_window(scan->progress); /* the client lacks later events of this aggregate */
    }
    return error;
}

/* Examines the wanted change at `index`. 1: it is due; 0: the scan continues from the progress. */
static int examine(struct gs_scan *scan, uint32_t index) {
    const struct gs_journal_record *record = scan->record;
    const struct gs_journal_change *change = &record->changes[index];
    struct gs_live_progress *progress = scan->progress;
    const struct gs_shown_item *shown = gs_shown_find(&scan->query->shown, change->hash);
    gs_live_progress_pass(progress, record, index);
    if (shown != NULL && change->version <= shown->version) {
        return pass_shown(scan, shown, index);
    }
    if (progress->inherited && shown == NULL) {
        return examine_inherited(scan, change);
    }
    if (shown != NULL && shown->covers_window && is_in_window(progress, shown) &&
        record->first_seq + change->event <= gs_live_progress_find(progress, &record->origin)->limit) {
        gs_live_progress_pass(progress, record, index + 1);
        return 0;
    }
    scan->change = change;
    return 1;
}

static int scan_record(struct gs_scan *scan) {
    struct gs_live_progress *progress = scan->progress;
    int error = load(scan, progress->position, &scan->record);
    if (error == GS_ENOTFOUND && progress->position <= scan->hub->tail.base.position) {
        gs_live_progress_skip(progress, progress->position + 1); /* it held only events of other types */
        return 0;
    }
    if (error != 0) {
        return error;
    }
    const struct gs_journal_record *record = scan->record;
    uint64_t bits = scan->query->hash_bits;
    for (uint32_t index = progress->index; index < record->change_count; index++, scan->work++) {
        const struct gs_journal_change *change = &record->changes[index];
        if ((bits & (gs_hash_bit(change->hash) | gs_hash_bit(change->type_hash))) != 0 && !change->is_foreign &&
            gs_live_query_wants(scan->query, change->hash, change->type_hash, change->type, change->id) &&
            !gs_live_progress_has(progress, record, change)) {
            return examine(scan, index);
        }
    }
    gs_live_progress_pass(progress, record, record->change_count);
    return 0;
}

int gs_scan_next(struct gs_scan *scan) {
    const struct gs_tail *tail = &scan->hub->tail;
    struct gs_live_progress *progress = scan->progress;
    if (progress->position <= tail->base.position && progress->position <= gs_scan_floor(scan->hub, scan->query)) {
        return GS_EGONE;
    }
    int result = 0;
    while (result == 0 && progress->position <= tail->position) {
        if (scan->work >= WORK_MAX || gs_tail_is_ahead_of_index(tail)) {
            return GS_EBUSY;
        }
        bool may_skip = progress->position >= progress->skip_at && progress->index == 0 && progress->event == 0;
        result = may_skip ? skip_records(scan) : scan_record(scan);
    }
    return result;
}
