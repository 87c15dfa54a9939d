#include "node/service/live/backlog.h"

#include "node/service/live/hub.h"

/* The first two describe one version, and the others an aggregate. The value 0 means that a fact is unknown. */
enum fact { PLACE, CLOCK, NEWEST, MAY_EXPIRE, FACT_COUNT };

static uint64_t key_of(uint64_t hash, enum fact fact, uint64_t version) {
    return hash + (((version * FACT_COUNT) + fact) * UINT64_C(0x9e3779b97f4a7c15));
}

static uint64_t get(const struct gs_backlog *backlog, uint64_t hash, enum fact fact, uint64_t version) {
    const struct gs_shown_item *item = gs_shown_find(&backlog->facts, key_of(hash, fact, version));
    return item != NULL ? item->version : 0;
}

static void put(struct gs_backlog *backlog, uint64_t hash, enum fact fact, uint64_t version, uint64_t value) {
    gs_shown_put(&backlog->facts, &(struct gs_shown_item){.hash = key_of(hash, fact, version), .version = value});
}

void gs_backlog_add(struct gs_backlog *backlog, const struct gs_journal_record *record) {
    GS_ASSERT(backlog->last == 0 || record->position + 1 == backlog->first || record->position == backlog->last + 1);
    backlog->first = backlog->last == 0 || record->position < backlog->first ? record->position : backlog->first;
    backlog->last = record->position > backlog->last ? record->position : backlog->last;
    for (const struct gs_journal_change *it = record->changes; it < record->changes + record->change_count; it++) {
        put(backlog, it->hash, PLACE, it->version, (record->position * GS_BATCH_EVENTS_MAX) + it->event);
        put(backlog, it->hash, CLOCK, it->version, it->clock);
        if (it->version > gs_backlog_newest(backlog, it->hash)) {
            put(backlog, it->hash, NEWEST, 0, it->version);
        }
        if (!it->is_plain) {
            put(backlog, it->hash, MAY_EXPIRE, 0, 1);
        }
    }
}

uint64_t gs_backlog_newest(const struct gs_backlog *backlog, uint64_t hash) {
    return get(backlog, hash, NEWEST, 0);
}

bool gs_backlog_is_plain(const struct gs_backlog *backlog, uint64_t hash, uint64_t version) {
    return get(backlog, hash, PLACE, version) != 0 && get(backlog, hash, MAY_EXPIRE, 0) == 0;
}

int gs_backlog_entries(const struct gs_change_ask *ask, const struct gs_history_range *range,
                       struct gs_history_entry *ret_entries, uint32_t max, uint32_t *ret_count) {
    GS_ASSERT(range->descending && range->first > 0);
    const struct gs_hub *hub = ask->query->client->hub;
    const struct gs_backlog *backlog = &hub->caches.backlog;
    uint32_t count = 0;
    for (uint64_t version = range->last; version >= range->first && count < max; version--) {
        const uint64_t place = get(backlog, ask->hash, PLACE, version);
        ret_entries[count] = version == ask->first.version
                                 ? ask->first
                                 : (struct gs_history_entry){.version = version,
                                                             .position = place / GS_BATCH_EVENTS_MAX,
                                                             .event = (uint32_t)(place % GS_BATCH_EVENTS_MAX),
                                                             .clock = get(backlog, ask->hash, CLOCK, version)};
        if (ret_entries[count++].position <= hub->tail.base.position) { /* unknown, or retention may have removed it */
            struct gs_history_reader *reader = hub->tail.past.reader;
            return reader->methods->entries(reader, ask->type, ask->id, range, ret_entries, max, ret_count);
        }
    }
    *ret_count = count;
    return 0;
}
