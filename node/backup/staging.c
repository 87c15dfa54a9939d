#include "node/backup/staging.h"

#include "node/backup/destination.h"
#include "node/backup/files.h"
#include "node/backup/states.h"
#include "node/base/action_type.h"
#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/core/recover.h"
#include "node/core/rules/rules.h"
#include "node/model/import.h"
#include "node/store/note_migration.h"
#include "node/store/notes.h"
#include "node/store/reason.h"
#include "node/store/restore.h"

#include <globalstate/expiry.h>
#include <globalstate/once.h>
#include <globalstate/seasons.h>
#include <globalstate/timers.h>

#include <inttypes.h>
#include <sodium.h>

enum { BATCH_BYTES = 256 * 1024, EVENT_BYTES = 768 * 1024, OP_BYTES = 64 /* without its names and value */ };

struct copy {
    struct gs_staging *staging;
    struct gs_problem *problem;
    struct gs_store *store;
    struct gs_batch_writer writer;
    struct gs_batch_seal_input seal;
    gs_hlc clock;
    struct gs_buffer subscriptions; /* a map from their names to their settings */
    struct gs_table omitted;        /* the texts of gs_omission_scan */
    struct gs_arena lasting;        /* holds those texts, and the schemas */
    /* The aggregate that is being copied. */
    const struct gs_past *past;
    const struct gs_aggregate *state;
    struct gs_slice id;
    struct gs_arena arena;
    struct gs_op *ops;
    uint32_t count, capacity;
};

static int store_batch(struct copy *copy) {
    struct gs_buffer record = {};
    gs_hash hash = copy->seal.prev_hash;
    int error = copy->writer.count > 0 ? gs_batch_seal(&copy->writer, &copy->seal, &record, &hash) : 0;
    copy->seal.prev_hash = hash;
    if (record.length > 0 && (error = copy->store->methods->append(copy->store, gs_contents_of(&record), 1)) != 0) {
        gs_problem_set(copy->problem, error, nullptr, "cannot write the copy: %s", gs_store_reason(copy->store, error));
    }
    gs_buffer_close(&record);
    return error;
}

/* Returns the number of ops, from `first` on, for one event. */
static uint32_t count_fitting(const struct copy *copy, uint32_t first) {
    uint32_t end = first;
    for (size_t bytes = 0; end < copy->count; end++) {
        const struct gs_op *op = &copy->ops[end];
        bytes += op->value.length + (OP_BYTES * (1 + op->count)) + (GS_NAME_BYTES_MAX * (size_t)(op->path.depth + 1));
        if (end > first && bytes > EVENT_BYTES) {
            break;
        }
    }
    return end - first;
}

/* Writes the collected ops as the first events of an aggregate. */
static int write_events(struct copy *copy, struct gs_slice type, struct gs_slice id) {
    struct gs_batch_writer *writer = &copy->writer;
    struct gs_aggregate *made = gs_aggregate_new(nullptr);
    int error = 0;
    for (uint32_t first = 0, count = 0; error == 0 && first < copy->count; first += count) {
        struct gs_event_change change = {type, id, .seal = gs_name_is_reserved(type) ? GS_SEAL_NONE : GS_SEAL_OPEN};
        copy->clock = gs_hlc_next(copy->clock, gs_wall_ms());
        const struct gs_stamp stamp = {writer->origin, writer->first_seq + writer->count, .clock = copy->clock};
        const struct gs_event event = {stamp.seq, stamp.clock, gs_characters_of(GS_IMPORT_EVENT_TYPE),
                                       .change_count = 1, .changes = &change};
        count = count_fitting(copy, first);
        error = gs_aggregate_prepare(made, copy->ops + first, count, &stamp, "", &copy->arena, &change.delta, nullptr);
        if (error == 0 && first + count != copy->count) {
            gs_aggregate_apply(made, &change.delta);
        }
        error = error != 0 ? error : gs_batch_writer_add(writer, &event);
        const size_t bytes = writer->events.length + gs_batch_writer_detached_bytes(writer);
        error = error != 0 || (bytes < BATCH_BYTES && writer->count < GS_BATCH_EVENTS_MAX) ? error : store_batch(copy);
    }
    gs_aggregate_free(made);
    gs_arena_close(&copy->arena);
    copy->ops = nullptr;
    copy->count = copy->capacity = 0;
    return error;
}

static void add_op(struct copy *copy, struct gs_op op) {
    gs_arena_grow(&copy->arena, &copy->ops, copy->count, &copy->capacity, 64, sizeof op);
    copy->ops[copy->count++] = op;
}

/* Collects the ops for the seasons, the fields and the used names. A deleted aggregate has no fields. */
static int add_fields(struct copy *copy, bool exists) {
    struct gs_aggregate *empty = gs_aggregate_new(nullptr);
    struct gs_buffer text = {};
    struct gs_buffer names = {};
    struct gs_op *fields = nullptr;
    uint32_t count = 0;
    gs_aggregate_copy_seasons(copy->state, &copy->arena, &copy->ops, &copy->count);
    int error = 0;
    copy->capacity = copy->count;
    if (exists) {
        error = gs_aggregate_inverse(empty, copy->state, &copy->arena, &fields, &count, nullptr);
    }
    for (uint32_t i = 0; i < count; i++) { /* a counter's inverse would carry its names a second time */
        fields[i].kind = fields[i].kind == GS_OP_INCREMENT_ONCE ? GS_OP_INCREMENT : fields[i].kind;
        fields[i].once = nullptr;
    }
    const struct gs_op *all = fields;
    if (error == 0) {
        gs_aggregate_write_used_names(copy->state, nullptr, &text);
    }
    error = error != 0 ? error : gs_json_parse((const char *)text.bytes, text.length, 2, &names, nullptr);
    const struct gs_slice list = {gs_arena_copy(&copy->arena, names.bytes, names.length), names.length};
    error = error != 0 ? error : gs_aggregate_use_names(empty, list, &copy->arena, &all, &count);
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        add_op(copy, all[i]);
    }
    gs_buffer_close(&text);
    gs_buffer_close(&names);
    gs_aggregate_free(empty);
    return error;
}

static int omit(struct copy *copy, struct gs_omission *omission, struct gs_slice id, bool exists) {
    uint32_t left = 0;
    for (uint32_t i = 0; i < copy->count; i++) {
        const struct gs_op op = copy->ops[i];
        const bool names_changes = gs_op_is_marker(&op) && gs_name_is_reserved(op.path.names[0]);
        const int result = names_changes ? 0 : gs_omission_covers(omission, &op);
        if (result < 0) {
            return gs_problem_set(copy->problem, result, nullptr,
                                  "--without %s reaches into a list, set or other single value of the id %.*s; leave "
                                  "out that whole field",
                                  omission->text, (int)id.length, (const char *)id.bytes);
        }
        copy->ops[left] = op;
        left += result == 0;
    }
    const bool has_matched = left < copy->count;
    omission->count += has_matched;
    copy->count = left;
    if (has_matched && exists) {
        add_op(copy, (struct gs_op){.kind = GS_OP_MAKE_MAP}); /* the aggregate may have no other field */
    }
    return 0;
}

/* The timers of an erased player stay in the state until their home removes them. */
static int add_timer(void *context, const struct gs_timer *timer) {
    struct copy *copy = context;
    struct gs_past_state erasure = {};
    struct gs_op op;
    struct gs_buffer key = {};
    gs_write_str(&key, timer->key.bytes, timer->key.length);
    const bool is_omitted =
        gs_omission_scan(&(struct gs_omission){}, 0, timer->args, &copy->omitted, nullptr, copy->id) ||
        gs_omission_scan(&(struct gs_omission){}, 0, gs_contents_of(&key), &copy->omitted, nullptr, copy->id);
    gs_buffer_close(&key);
    copy->staging->ret_omitted_timers += is_omitted;
    int error = gs_is_player_id(timer->player)
                    ? gs_backup_read_state(copy->past, gs_characters_of(GS_ERASED_SUBJECT_TYPE), timer->player,
                                           &erasure, copy->problem)
                    : 0;
    if (error == 0 && !is_omitted && gs_aggregate_timer_clock(copy->state, timer->key) > erasure.updated &&
        (error = gs_timer_make_set(timer, &copy->arena, &op)) == 0) {
        add_op(copy, op);
        copy->staging->ret_timers++;
    }
    gs_past_state_close(&erasure);
    return error;
}

static int copy_aggregate(struct copy *copy, struct gs_slice type, struct gs_slice id) {
    const bool exists = gs_aggregate_is_visible(copy->state) && !gs_aggregate_has_only_rights(copy->state);
    const struct gs_slice name = gs_characters_of(GS_EXPIRY_NAME);
    struct gs_buffer time = {};
    struct gs_expiry expiry;
    int error = add_fields(copy, exists);
    for (uint32_t i = 0; error == 0 && i < copy->staging->omission_count; i++) {
        struct gs_omission *omission = &copy->staging->omissions[i];
        error = gs_slice_compare(omission->type, type) == 0 ? omit(copy, omission, id, exists) : 0;
    }
    if (exists && gs_aggregate_expiry(copy->state, &expiry)) {
        gs_write_uint(&time, expiry.at_ms);
        add_op(copy, (struct gs_op){GS_OP_SET, {1, &name}, .value = gs_contents_of(&time)});
    }
    error = error != 0 || !exists ? error : gs_aggregate_visit_timers(copy->state, add_timer, copy);
    error = error != 0 ? error : write_events(copy, type, id);
    copy->staging->ret_aggregates += exists && !gs_type_is_internal(type);
    gs_buffer_close(&time);
    return error == 0 || copy->problem->code != 0
               ? error
               : gs_problem_set(copy->problem, error, nullptr, "cannot copy %.*s/%.*s: %s; leave it out with --without",
                                (int)type.length, (const char *)type.bytes, (int)id.length, (const char *)id.bytes,
                                gs_error_message(error));
}

static int read_schema(struct copy *copy, const struct gs_past *past, struct gs_omission *omission) {
    struct gs_past_state state = {};
    struct gs_rules rules;
    bool is_readable = false;
    int error = gs_backup_read_state(past, gs_characters_of(GS_SCHEMA_TYPE), omission->type, &state, copy->problem);
    if (error == 0) {
        gs_rules_load(state.aggregate, &copy->lasting, &rules, &is_readable);
    }
    if (is_readable) {
        gs_omission_declare(omission, &rules.schema);
    }
    gs_past_state_close(&state);
    return error;
}

/* Each region has its own member in a subscription (node/service/subscriptions/member.h). */
static void note_subscription(struct copy *copy, struct gs_slice name) {
    struct gs_buffer members = {};
    gs_aggregate_write_value(copy->state, &members);
    for (struct gs_items each = gs_items_of(gs_contents_of(&members)); gs_items_next(&each);) {
        if (gs_map_get(each.value, "settings").length > 0) {
            gs_items_set(&copy->subscriptions, name, gs_map_get(each.value, "settings"));
        }
    }
    gs_buffer_close(&members);
}

/* A timer can hold an omitted value of any aggregate, so the survey collects those values. */
static int on_state(void *context, const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                    const struct gs_aggregate *state, bool is_survey) {
    struct copy *copy = context;
    int error = *copy->staging->is_interrupted ? gs_problem_set(copy->problem, GS_EIO, nullptr, "interrupted") : 0;
    bool is_omitted = is_survey || (type.length >= strlen(GS_HOME_PREFIX) &&
                                    !memcmp(type.bytes, GS_HOME_PREFIX, strlen(GS_HOME_PREFIX)));
    for (uint32_t i = 0; error == 0 && i < copy->staging->omission_count; i++) {
        struct gs_omission *omission = &copy->staging->omissions[i];
        error = copy->past == nullptr ? read_schema(copy, past, omission) : 0;
        if (error == 0 && is_survey && gs_slice_compare(omission->type, type) == 0) {
            struct gs_buffer value = {};
            gs_aggregate_write_value(state, &value);
            (void)gs_omission_scan(omission, 0, gs_contents_of(&value), &copy->omitted, &copy->lasting, id);
            gs_buffer_close(&value);
        } else if (omission->path.depth == 0 && gs_slice_compare(omission->type, type) == 0) {
            omission->count += gs_aggregate_exists(state);
            is_omitted = true;
        }
    }
    copy->past = past;
    copy->state = state;
    copy->id = id;
    if (error != 0 || is_omitted) {
        return error;
    }
    if (gs_slice_is(type, GS_SUBSCRIPTION_TYPE)) {
        note_subscription(copy, id);
        return 0;
    }
    const bool is_definition = gs_slice_is(type, GS_SCHEMA_TYPE) || gs_slice_is(type, GS_ACTION_TYPE);
    return is_definition || !gs_type_is_internal(type) ? copy_aggregate(copy, type, id) : 0;
}

/* The cursor of each subscription follows the copied states. */
static int write_subscriptions(struct copy *copy) {
    int error = store_batch(copy);
    for (struct gs_items each = gs_items_of(gs_contents_of(&copy->subscriptions));
         error == 0 && gs_items_next(&each);) {
        struct gs_buffer text = {};
        struct gs_buffer value = {};
        gs_buffer_printf(&text,
                         "{\"" GS_STAGING_REGION "\":{\"parked\":[],\"place\":[\"%" PRIu64 ".0\",0,%" PRIu64
                         ",[],[]],\"settings\":",
                         copy->store->stored + 1, gs_wall_ms());
        gs_json_write(each.value, &text);
        gs_buffer_text(&text, "}}");
        error = gs_json_parse((const char *)text.bytes, text.length, GS_VALUE_DEPTH_MAX, &value, copy->problem);
        add_op(copy, (struct gs_op){GS_OP_SET, .value = gs_contents_of(&value)});
        error = error != 0 ? error : write_events(copy, gs_characters_of(GS_SUBSCRIPTION_TYPE), each.name);
        gs_buffer_close(&text);
        gs_buffer_close(&value);
    }
    return error != 0 ? error : store_batch(copy);
}

static int fill(struct copy *copy) {
    const struct gs_staging *staging = copy->staging;
    char notes[PATH_MAX];
    const struct gs_note_place place = {.store = copy->store, .directory = notes};
    const struct gs_slice self = gs_slice_make(copy->seal.incarnation.bytes, GS_INCARNATION_SIZE);
    int error = gs_backup_path(staging->to.data_dir, "notes", notes, copy->problem);
    error = error != 0 ? error : gs_notes_settle(&place, &(struct gs_note_report){}, copy->problem);
    /* With this note, the node continues the origin that has the rights of all bounded counters. */
    error = error != 0 ? error : gs_notes_put(notes, GS_NOTE_SELF, self);
    error = error != 0 ? error
                       : gs_backup_visit_states(staging->backup, staging->scratch, staging->omission_count > 0,
                                                on_state, copy, copy->problem);
    for (uint32_t i = 0; error == 0 && i < staging->omission_count; i++) {
        if (staging->omissions[i].count == 0 && !staging->omissions[i].is_declared) {
            return gs_problem_set(copy->problem, GS_EINVAL, nullptr,
                                  "--without %s matches nothing in the backup; correct it, or remove it",
                                  staging->omissions[i].text);
        }
    }
    return error != 0 ? error : write_subscriptions(copy);
}

int gs_staging_make(struct gs_staging *staging, struct gs_problem *problem) {
    struct gs_restore_options options = {};
    struct gs_destination destination = gs_destination_make(&staging->to, &options);
    struct copy copy = {staging, problem,
                        .seal = {.cluster = gs_cluster_from_name(staging->to.cluster_name), .keys = staging->keys}};
    randombytes_buf(&copy.writer.salts.key, sizeof copy.writer.salts.key);
    randombytes_buf(copy.omitted.secret, sizeof copy.omitted.secret);
    /* The key is new, so its first incarnation needs no random part. */
    copy.seal.incarnation = gs_incarnation_make(gs_wall_ms(), (uint8_t[6]){});
    const gs_origin origin = gs_origin_derive(&staging->keys->public_key, &copy.seal.incarnation);
    gs_batch_writer_begin(&copy.writer, &origin, 1);
    int error = gs_destination_fill(&destination, nullptr, problem);
    copy.store = destination.store;
    error = error != 0 ? error : fill(&copy);
    error = error != 0 ? error : destination.engine->restore->finish(copy.store, problem);
    gs_destination_close(&destination, error);
    gs_batch_writer_close(&copy.writer);
    gs_buffer_close(&copy.subscriptions);
    gs_table_close(&copy.omitted);
    gs_arena_close(&copy.lasting);
    gs_arena_close(&copy.arena);
    return error;
}
