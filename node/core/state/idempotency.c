#include "node/core/state/idempotency.h"
#include "node/base/assertion.h"
#include "node/base/table.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/clocks.h"
#include "node/core/replica.h"
#include "node/core/state/private.h"
#include "node/core/write/new_id.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define GUARD_PREFIX "guard_failed."

enum { FIRST_GUARD = 256 }; /* above all error codes */

enum {
    ROOM_STEPS = 4, /* entries moved on for each that comes: more than one, so that a run that was late is caught up */
    RUNS_LATE = 3,  /* so many runs may wait for the shell */
    SURE_MS = 2000  /* by then, most commands that were looked up without a run have been executed */
};

void gs_idempotency_name(const struct gs_idempotency *key, uint8_t ret_name[20]) {
    memcpy(ret_name, key->key, sizeof key->key);
    for (int i = 0; i < 4; i++) {
        ret_name[16 + i] = (uint8_t)(key->item >> (24 - 8 * i));
    }
}

struct gs_idempotency_entry *gs_idempotency_find(const struct gs_core *core, const struct gs_idempotency *key) {
    uint8_t name[20];
    gs_idempotency_name(key, name);
    return (struct gs_idempotency_entry *)gs_table_find(&core->idempotency->table, gs_slice_make(name, sizeof name));
}

/* What the shell has kept may be of a log that has gone back since, or older than it says. */
static bool still_counts(const struct gs_core *core, const struct gs_idempotency_entry *entry) {
    return gs_vector_seq(&core->origins.applied, &entry->origin) >= entry->seq &&
           !gs_clocks_have_passed(core, gs_hlc_ms(entry->clock) + core->config.idempotency_ms);
}

/* An entry whose event the log lacks must not hide an older one. */
static const struct gs_idempotency_entry *choose_stored(const struct gs_core *core,
                                                        const struct gs_idempotency_entry *entry) {
    while (entry != NULL && !still_counts(core, entry)) {
        entry = entry->older;
    }
    return entry;
}

const struct gs_idempotency_entry *gs_idempotency_known(const struct gs_core *core, const struct gs_command *command,
                                                        uint32_t index) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    const struct gs_idempotency *key = &command->request.write.writes[index].idempotency;
    const struct gs_idempotency_entry *known = key->present ? gs_idempotency_find(core, key) : NULL;
    const struct gs_idempotency_entry *recalled =
        command->request.write.recalled != NULL ? command->request.write.recalled[index] : NULL;
    return known != NULL ? known : choose_stored(core, recalled);
}

bool gs_idempotency_recall(const struct gs_key_files *files, struct gs_command *command, uint64_t mono_ms) {
    struct gs_write_request *request = &command->request.write;
    const struct gs_idempotency_entry **recalled = NULL;
    bool is_complete = true;
    for (uint32_t i = 0; i < request->count; i++) {
        const struct gs_idempotency *key = &request->writes[i].idempotency;
        const struct gs_idempotency_entry *entry = NULL;
        /* A result replaces the previous one, so it must then cover all files. */
        const uint64_t since_ms =
            request->recalled != NULL && request->recalled[i] != NULL ? 0 : request->recalled_mono_ms;
        if (key->present && files->find(files->context, key, since_ms, true, &command->arena, &entry) != 0) {
            is_complete = false;
        }
        if (entry != NULL && recalled == NULL) {
            recalled = gs_arena_alloc(&command->arena, request->count * sizeof *recalled);
            for (uint32_t j = 0; j < request->count; j++) {
                recalled[j] = request->recalled != NULL ? request->recalled[j] : NULL;
            }
            request->recalled = recalled;
        }
        if (entry != NULL) {
            recalled[i] = entry;
        }
    }
    request->recalled_mono_ms = is_complete ? mono_ms : request->recalled_mono_ms;
    return is_complete;
}

bool gs_idempotency_refresh(const struct gs_core *core, struct gs_command *command) {
    if (core->config.key_files == NULL ||
        command->request.write.recalled_mono_ms > core->idempotency->leaving.released_mono_ms ||
        gs_idempotency_recall(core->config.key_files, command, core->mono_ms)) {
        return true;
    }
    bool all_known = true;
    for (uint32_t i = 0; all_known && i < command->request.write.count; i++) {
        all_known =
            !command->request.write.writes[i].idempotency.present || gs_idempotency_known(core, command, i) != NULL;
    }
    return all_known;
}

bool gs_idempotency_may_cross(const struct gs_core *core, const struct gs_batch_head *head) {
    const struct gs_vector *left = &core->idempotency->left;
    const struct gs_origin_state *origin = gs_registry_find(core, &head->origin);
    bool may_cross = false;
    for (uint32_t i = 0; core->config.key_files != NULL && !may_cross && i < left->count; i++) {
        may_cross = !gs_origin_equal(&left->heads[i].origin, &head->origin) &&
                    gs_events_witnessed(origin, head, &left->heads[i].origin) < left->heads[i].seq;
    }
    return may_cross;
}

const struct gs_idempotency_entry *gs_idempotency_find_stored(const struct gs_core *core,
                                                              const struct gs_idempotency *key,
                                                              struct gs_arena *arena) {
    const struct gs_key_files *files = core->config.key_files;
    const struct gs_idempotency_entry *entry = NULL;
    (void)files->find(files->context, key, 0, false, arena, &entry);
    return choose_stored(core, entry);
}

int gs_idempotency_search(const struct gs_core *core, const struct gs_idempotency *key, struct gs_arena *arena,
                          const struct gs_idempotency_entry **ret_entry) {
    const struct gs_key_files *files = core->config.key_files;
    const struct gs_idempotency_entry *known = gs_idempotency_find(core, key);
    const struct gs_idempotency_entry *stored = NULL;
    const int error = known == NULL && files != NULL ? files->find(files->context, key, 0, true, arena, &stored) : 0;
    *ret_entry = known != NULL && still_counts(core, known) ? known : choose_stored(core, stored);
    return *ret_entry != NULL ? 0 : error;
}

void gs_idempotency_note_restored(struct gs_core *core) {
    gs_vector_copy(&core->idempotency->left, &core->origins.applied);
}

/* Such an entry has one version, and no aggregate comes to so great a one: UINT64_MAX plus the (negative) code. For a
 * guard with a reason, it is UINT64_MAX - FIRST_GUARD - the number of the op. */
constexpr uint32_t FINAL_ANSWER = 1 << 15; /* is added to the code of a marked retry's rejection */
static_assert(FIRST_GUARD + GS_OPS_PER_EVENT_MAX <= FINAL_ANSWER, "no code has that bit");

bool gs_idempotency_is_final(const struct gs_idempotency_entry *entry) {
    return gs_idempotency_is_answer(entry, &(int){0}, &(uint32_t){0}) && (~entry->versions[0] & FINAL_ANSWER) != 0;
}

bool gs_idempotency_is_answer(const struct gs_idempotency_entry *entry, int *ret_error, uint32_t *ret_guard) {
    bool answer = entry->version_count == 1 && entry->versions[0] > UINT64_MAX - UINT16_MAX;
    uint32_t code = answer ? (uint32_t)(UINT64_MAX - entry->versions[0]) & ~FINAL_ANSWER : 0;
    *ret_error = code >= FIRST_GUARD ? GS_EGUARD : -(int)code;
    *ret_guard = code >= FIRST_GUARD ? code - FIRST_GUARD : UINT32_MAX;
    return answer;
}

struct gs_slice gs_idempotency_name_answer(int error, uint32_t guard, char ret_name[GS_ID_BYTES_MAX]) {
    int length = guard < GS_OPS_PER_EVENT_MAX ? snprintf(ret_name, GS_ID_BYTES_MAX, GUARD_PREFIX "%u", (unsigned)guard)
                                              : snprintf(ret_name, GS_ID_BYTES_MAX, "%s", gs_error_name(error));
    return gs_slice_make(ret_name, (size_t)length);
}

/* The number in the name of a failed guard's answer; GS_OPS_PER_EVENT_MAX or more if the name is another one. */
static uint32_t read_guard(struct gs_slice name) {
    const size_t prefix = strlen(GUARD_PREFIX);
    if (name.length <= prefix || memcmp(name.bytes, GUARD_PREFIX, prefix) != 0) {
        return UINT32_MAX;
    }
    uint32_t number = 0;
    for (size_t i = prefix; i < name.length && number < GS_OPS_PER_EVENT_MAX; i++) {
        bool is_digit = name.bytes[i] >= '0' && name.bytes[i] <= '9';
        number = is_digit ? 10 * number + (uint32_t)(name.bytes[i] - '0') : UINT32_MAX;
    }
    return number;
}

/* True if the event only says how a request was answered: `*ret_version` stands for that. */
static bool names_answer(const struct gs_event *event, uint64_t *ret_version) {
    if (event->change_count != 1 || !gs_slice_is(event->changes->aggregate_type, GS_REQUEST_TYPE)) {
        return false;
    }
    uint32_t guard = read_guard(event->changes->aggregate_id);
    *ret_version = guard < GS_OPS_PER_EVENT_MAX ? UINT64_MAX - FIRST_GUARD - guard : UINT64_MAX;
    for (int code = -1; code > -UINT8_MAX; code--) {
        if (gs_slice_is(event->changes->aggregate_id, gs_error_name(code))) {
            *ret_version = UINT64_MAX - (uint64_t)-code;
        }
    }
    *ret_version -= (event->flags & GS_EVENT_FINAL) != 0 ? FINAL_ANSWER : 0;
    return true;
}

static void drop_oldest(struct gs_core *core) {
    struct gs_idempotency_entry *oldest = core->idempotency->oldest;
    core->idempotency->oldest = oldest->newer;
    if (oldest->newer == NULL) {
        core->idempotency->newest = NULL;
    }
    if (core->idempotency->unkept == oldest) {
        core->idempotency->unkept = oldest->newer;
    }
    if (core->idempotency->leaving.next == oldest) {
        core->idempotency->leaving.next = oldest->newer;
    }
    gs_table_remove(&core->idempotency->table, &oldest->entry);
    free(oldest);
}

/* Puts the oldest entry that is not there yet into the run that is to leave. False: there is none, or it may not. */
static bool gather(struct gs_core *core) {
    struct gs_leaving_requests *leaving = &core->idempotency->leaving;
    const struct gs_idempotency_entry *entry = leaving->next != NULL ? leaving->next : core->idempotency->oldest;
    if (entry == NULL || core->config.idempotency_run == 0 ||
        core->idempotency->number - entry->number < core->config.idempotency_max ||
        (!core->mode.recovering && gs_vector_seq(&core->log.stored, &entry->origin) < entry->seq)) {
        return false;
    }
    gs_idempotency_write(entry, &leaving->entries);
    leaving->count++;
    leaving->last = entry->number;
    leaving->next = entry->newer;
    return true;
}

/* A step may bring a whole batch before the shell is asked for anything. */
static uint64_t most_without_spare(const struct gs_core *core) {
    uint64_t run = core->config.idempotency_run;
    return core->config.idempotency_max + (run > 0 ? RUNS_LATE * run + GS_BATCH_EVENTS_MAX : 0);
}

uint64_t gs_idempotency_most(const struct gs_core *core) {
    return most_without_spare(core) + core->config.idempotency_spare;
}

/* Only while a run is under way: its completion ends the condition, whereas new runs are gathered only by writes. */
bool gs_idempotency_is_full(const struct gs_core *core, const struct gs_command *command) {
    const struct gs_idempotency_keys *keys = core->idempotency;
    uint64_t limit = most_without_spare(core) + core->config.idempotency_spare / 2;
    bool full = core->config.idempotency_spare > 0 && keys->leaving.under_way && keys->table.count >= limit;
    bool has_key = false;
    for (uint32_t i = 0; full && !has_key && i < command->request.write.count; i++) {
        has_key = command->request.write.writes[i].idempotency.present;
    }
    return has_key;
}

/* There are more than should be here. */
static void make_room(struct gs_core *core) {
    uint64_t most = gs_idempotency_most(core);
    for (int i = 0; i < ROOM_STEPS && core->idempotency->table.count > core->config.idempotency_max; i++) {
        const struct gs_idempotency_entry *oldest = core->idempotency->oldest;
        if (oldest->number <= core->idempotency->leaving.released || core->idempotency->table.count > most) {
            /* If the vector is full, a conflict may go unreported. */
            (void)gs_vector_raise(&core->idempotency->left,
                                  &(struct gs_head){.origin = oldest->origin, .seq = oldest->seq});
            drop_oldest(core);
        } else if (!gather(core)) {
            break;
        }
    }
}

void gs_idempotency_hand_out(struct gs_core *core, struct gs_update *update) {
    struct gs_leaving_requests *leaving = &core->idempotency->leaving;
    if (core->mode.recovering || core->mono_ms >= leaving->elsewhere_mono_ms + SURE_MS ||
        core->idempotency->table.count > most_without_spare(core)) {
        leaving->released = leaving->elsewhere;
        leaving->released_mono_ms = leaving->elsewhere_mono_ms;
    }
    /* Commands may have been waiting since before the recovery stored its runs. */
    if (leaving->released_mono_ms == 0 && !core->mode.recovering) {
        leaving->released_mono_ms = leaving->elsewhere_mono_ms = core->mono_ms;
    }
    if (leaving->under_way || leaving->count == 0 || leaving->count < core->config.idempotency_run) {
        return;
    }
    update->requests = leaving->entries;
    leaving->entries = (struct gs_buffer){0};
    leaving->count = 0;
    leaving->handed_out = leaving->last;
    leaving->under_way = true;
}

void gs_idempotency_handed_out(struct gs_core *core, int error) {
    struct gs_leaving_requests *leaving = &core->idempotency->leaving;
    leaving->under_way = false;
    if (error == 0) {
        leaving->elsewhere = leaving->handed_out;
        leaving->elsewhere_mono_ms = core->mono_ms;
        return;
    }
    leaving->entries.length = 0; /* all of them once more */
    leaving->count = 0;
    leaving->next = NULL;
    leaving->last = leaving->elsewhere;
}

/* Remembers a copy of the entry. */
static void remember(struct gs_core *core, const struct gs_idempotency_entry *wanted, const uint64_t *versions) {
    size_t size = wanted->version_count * sizeof *versions;
    struct gs_slice name = gs_slice_make(wanted->name, sizeof wanted->name);
    struct gs_idempotency_entry *old = (struct gs_idempotency_entry *)gs_table_find(&core->idempotency->table, name);
    /* It may be of long ago: recovery passes all there ever were. */
    if (gs_clocks_have_passed(core, gs_hlc_ms(wanted->clock) + core->config.idempotency_ms) ||
        (old != NULL && old->seq == wanted->seq && gs_origin_equal(&old->origin, &wanted->origin))) {
        return;
    }
    if (old != NULL) { /* It is superseded (rules/duplicates.h), but the journal numbers entries consecutively. */
        gs_table_remove(&core->idempotency->table, &old->entry);
        old->entry.key = gs_slice_make(&old->number, sizeof old->number);
        gs_table_insert(&core->idempotency->table, &old->entry);
    }
    struct gs_idempotency_entry *entry = calloc(1, sizeof *entry + size);
    *entry = *wanted;
    memcpy(entry->versions, versions, size);
    entry->entry.key = gs_slice_make(entry->name, sizeof entry->name);
    gs_table_insert(&core->idempotency->table, &entry->entry);
    if (core->idempotency->newest != NULL) {
        core->idempotency->newest->newer = entry;
    } else {
        core->idempotency->oldest = entry;
    }
    core->idempotency->newest = entry;
    entry->number = ++core->idempotency->number;
    core->idempotency->unkept = core->idempotency->unkept != NULL ? core->idempotency->unkept : entry;
    make_room(core);
}

void gs_idempotency_add(struct gs_core *core, const struct gs_event *event, const gs_origin *origin,
                        const uint64_t *versions) {
    struct gs_idempotency_entry entry = {
        .origin = *origin, .seq = event->seq, .clock = event->clock, .version_count = event->change_count};
    uint64_t answer = 0;
    uint64_t packed[GS_EVENT_AGGREGATES_MAX];
    memcpy(entry.request, event->idempotency.request, sizeof entry.request);
    for (uint32_t i = 0; i < event->change_count; i++) {
        packed[i] = gs_new_id_pack_version(event, i, versions[i]);
        if (event->changes[i].seal == GS_SEAL_REMOVED) {
            memset(entry.request, GS_REQUEST_ERASED, sizeof entry.request);
        }
    }
    gs_idempotency_name(&event->idempotency, entry.name);
    remember(core, &entry, names_answer(event, &answer) ? &answer : packed);
}

int gs_idempotency_tick(struct gs_core *core, struct gs_update *update) {
    (void)update;
    while (core->idempotency->oldest != NULL &&
           gs_clocks_have_passed(core, gs_hlc_ms(core->idempotency->oldest->clock) + core->config.idempotency_ms)) {
        drop_oldest(core);
    }
    return 0;
}

void gs_idempotency_write(const struct gs_idempotency_entry *entry, struct gs_buffer *out) {
    gs_write_array(out, 6);
    gs_write_bin(out, entry->name, sizeof entry->name);
    gs_write_bin(out, entry->request, sizeof entry->request);
    gs_write_bin(out, entry->origin.bytes, GS_ORIGIN_SIZE);
    gs_write_uint(out, entry->seq);
    gs_write_uint(out, entry->clock);
    gs_write_array(out, entry->version_count);
    for (uint32_t i = 0; i < entry->version_count; i++) {
        gs_write_uint(out, entry->versions[i]);
    }
}

int gs_idempotency_revoke(struct gs_slice bytes, uint64_t now_ms, struct gs_buffer *out) {
    struct gs_arena arena = {0};
    struct gs_batch_head head = {0};
    struct gs_event *events = NULL;
    struct gs_idempotency_entry *entry = gs_arena_alloc(&arena, sizeof *entry + sizeof *entry->versions);
    int error = gs_record_parse_head(bytes, NULL, &head);
    error = error != 0 ? error : gs_batch_decode(&head, &arena, &events);
    for (uint32_t i = 0; error == 0 && i < head.count; i++) {
        const gs_hlc now = gs_hlc_from_ms(now_ms);
        if (events[i].idempotency.present) {
            *entry = (struct gs_idempotency_entry){.origin = head.origin,
                                                   .seq = GS_IDEMPOTENCY_REVOKED,
                                                   .clock = now > events[i].clock ? now : events[i].clock,
                                                   .version_count = 1};
            entry->versions[0] = events[i].clock;
            gs_idempotency_name(&events[i].idempotency, entry->name);
            gs_idempotency_write(entry, out);
        }
    }
    gs_arena_close(&arena);
    return error;
}

/* All but what the core gives it, and its versions beside it. 0 or what is wrong. */
static int read_entry(struct gs_reader *reader, struct gs_idempotency_entry *entry,
                      uint64_t versions[GS_EVENT_AGGREGATES_MAX]) {
    gs_read_array_exact(reader, 6);
    gs_read_bin_exact(reader, entry->name, sizeof entry->name);
    gs_read_bin_exact(reader, entry->request, sizeof entry->request);
    gs_read_bin_exact(reader, entry->origin.bytes, GS_ORIGIN_SIZE);
    entry->seq = gs_read_uint(reader);
    entry->clock = gs_read_uint(reader);
    entry->version_count = gs_read_array(reader, GS_EVENT_AGGREGATES_MAX);
    for (uint32_t i = 0; reader->error == 0 && i < entry->version_count; i++) {
        versions[i] = gs_read_uint(reader);
    }
    return reader->error;
}

int gs_idempotency_restore(struct gs_core *core, struct gs_reader *reader) {
    struct gs_idempotency_entry entry = {0};
    uint64_t versions[GS_EVENT_AGGREGATES_MAX];
    int error = read_entry(reader, &entry, versions);
    if (error == 0) {
        remember(core, &entry, versions);
    }
    return error;
}

struct gs_idempotency_entry *gs_idempotency_read(struct gs_reader *reader, struct gs_arena *arena) {
    struct gs_idempotency_entry entry = {0};
    uint64_t versions[GS_EVENT_AGGREGATES_MAX];
    if (read_entry(reader, &entry, versions) != 0) {
        return NULL;
    }
    size_t size = entry.version_count * sizeof *versions;
    struct gs_idempotency_entry *copy = gs_arena_alloc(arena, sizeof entry + size);
    *copy = entry;
    memcpy(copy->versions, versions, size);
    return copy;
}

void gs_idempotency_close(struct gs_core *core) {
    while (core->idempotency->oldest != NULL) {
        drop_oldest(core);
    }
    gs_table_close(&core->idempotency->table);
    gs_vector_close(&core->idempotency->left);
    gs_buffer_close(&core->idempotency->leaving.entries);
}

/* Encodes up to `most` of the newest stored entries that are not in memory, and returns their number. */
static uint32_t write_stored(const struct gs_core *core, uint32_t most, struct gs_buffer *out) {
    const struct gs_key_files *files = core->config.key_files;
    struct gs_buffer stored = {0};
    struct gs_reader reader;
    uint32_t written = 0;
    uint32_t left = files->read_newest(files->context, most, &stored);
    gs_reader_init(&reader, stored.bytes, stored.length);
    reader.nodes_left = UINT32_MAX;
    for (; stored.failed == 0 && left > 0; left--) {
        struct gs_idempotency_entry entry = {0};
        uint64_t versions[GS_EVENT_AGGREGATES_MAX];
        const uint8_t *start = reader.at;
        if (read_entry(&reader, &entry, versions) == 0 && left <= most && still_counts(core, &entry) &&
            gs_table_find(&core->idempotency->table, gs_slice_make(entry.name, sizeof entry.name)) == NULL) {
            gs_buffer_append(out, start, (size_t)(reader.at - start));
            written++;
        }
    }
    out->failed = out->failed != 0 ? out->failed : stored.failed;
    gs_buffer_close(&stored);
    return written;
}

void gs_idempotency_write_journal(const struct gs_core *core, uint64_t after, uint32_t newest,
                                  struct gs_keep_entries *journal) {
    const struct gs_idempotency_keys *keys = core->idempotency;
    const struct gs_idempotency_entry *entry = newest > 0 ? keys->oldest : keys->unkept;
    for (uint32_t skip = newest; newest > 0 && skip < keys->table.count; skip++) {
        entry = entry->newer;
    }
    /* Entries may have expired before a checkpoint contained them. */
    journal->first = entry != NULL && entry->number > after ? entry->number : after + 1;
    journal->last = keys->number;
    journal->oldest = keys->oldest != NULL ? keys->oldest->number : keys->number + 1;
    if (newest > keys->table.count && core->config.key_files != NULL) {
        /* The stored entries get the numbers before the first one in memory, which may have to move up. */
        const uint32_t stored = write_stored(core, newest - (uint32_t)keys->table.count, &journal->entries);
        const uint64_t count = stored + keys->table.count;
        journal->last = keys->number > count ? keys->number : count;
        journal->oldest = journal->first = journal->last + 1 - count;
    }
    for (; entry != NULL; entry = entry->newer) {
        gs_idempotency_write(entry, &journal->entries);
    }
}

/* Entries leave oldest first, so if the last visited one is gone, all remaining ones are newer. */
void gs_idempotency_write_next(const struct gs_core *core, struct gs_idempotency_cursor *cursor, size_t bytes,
                               struct gs_buffer *out) {
    const struct gs_idempotency_entry *entry = (const struct gs_idempotency_entry *)gs_table_find(
        &core->idempotency->table, gs_slice_make(cursor->name, sizeof cursor->name));
    entry = entry != NULL && entry->number == cursor->number ? entry->newer : core->idempotency->oldest;
    for (; entry != NULL && entry->number <= cursor->until && out->length < bytes; entry = entry->newer) {
        gs_idempotency_write(entry, out);
        cursor->number = entry->number;
        memcpy(cursor->name, entry->name, sizeof cursor->name);
    }
}

int gs_idempotency_restore_numbered(struct gs_core *core, uint64_t number, struct gs_reader *reader) {
    GS_ASSERT(number > 0);
    core->idempotency->number = number - 1;
    const int error = gs_idempotency_restore(core, reader);
    core->idempotency->number = number;
    return error;
}

void gs_idempotency_continue_after(struct gs_core *core, uint64_t number) {
    core->idempotency->number = number;
}
