/* The month of stream.py through a replica core with a clock of its own, and what node/insight finds odd in its events.
 *
 * Standard input has a step a line. For each whose event is odd a line comes out: the number of the step, "new" or
 * "more" (of an oddity that is known), what was measured, the field, what was seen and what is usual; and for each that
 * the core refuses its number and "refused". */
#include "node/core/core.h"
#include "node/insight/anomalies.h"

#include <globalstate/json.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { BEGIN_S = 1772323200 /* of game.py: 2026-03-01 */, CHANGES_MAX = 8 };

struct player {
    struct gs_core *core;
    struct gs_anomalies *oddities;
    struct gs_update update;
    uint64_t now_ms;
    uint64_t step;
};

static const uint8_t secret[GS_SECRET_SIZE] = {1};

static void fail(const char *what, int error) {
    fprintf(stderr, "oddities: %s: %s\n", what, error != 0 ? gs_error_name(error) : "");
    exit(1);
}

static void look(struct player *player, const struct gs_event *event) {
    static const char *const measures[] = {"size", "sum", "speed"};
    struct gs_event_names names;
    uint64_t before = gs_anomalies_count(player->oddities);
    gs_event_names_hash(secret, event, &names);
    if (gs_anomalies_evaluate(player->oddities, event, &names, true)) {
        bool is_new = gs_anomalies_count(player->oddities) > before;
        const struct gs_anomaly *item = gs_anomalies_at(player->oddities, 0);
        printf("%llu %s %s %s%s %.0f %.0f\n", (unsigned long long)player->step, is_new ? "new" : "more",
               measures[item->measure], item->event_type, item->path, item->seen, item->expected);
    }
}

static void look_at_commit(struct player *player, const struct gs_buffer *records) {
    struct gs_reader reader;
    gs_reader_init(&reader, records->bytes, records->length);
    while (reader.at < reader.end) {
        struct gs_record record;
        struct gs_batch_head head;
        struct gs_arena arena = {0};
        struct gs_event *events = NULL;
        int error = gs_record_read(&reader, &record);
        error = error == 0 ? gs_batch_parse_head(record.batch.bytes, record.batch.length, &head) : error;
        error = error == 0 ? gs_batch_decode(&head, &arena, &events) : error;
        error = error == 0 ? gs_record_attach_sealed(&record, events, head.count) : error;
        if (error != 0) {
            fail("a record of the core", error);
        }
        for (uint32_t i = 0; i < head.count; i++) {
            if (events[i].change_count > 0 && memcmp(events[i].changes[0].aggregate_type.bytes, "gs.", 3) != 0) {
                look(player, &events[i]);
            }
        }
        gs_arena_close(&arena);
    }
}

/* Each commit is on disk at once. */
static void step(struct player *player, struct gs_core_event event) {
    bool more = true;
    while (more) {
        event.now_ms = event.mono_ms = player->now_ms;
        int error = gs_core_step(player->core, &event, &player->update);
        if (error != 0) {
            fail("a step of the core", error);
        }
        more = player->update.has_commit;
        if (more) {
            look_at_commit(player, &player->update.commit.records);
        }
        event = (struct gs_core_event){.type = GS_CORE_STORED, .stored = {.commit = player->update.commit.number}};
        gs_update_clear(&player->update);
    }
}

/* A member of the body, which may name one aggregate or several. */
static void read_change(struct gs_command *command, struct gs_slice value, struct gs_write_change *ret_change) {
    struct gs_problem problem = {0};
    struct gs_op *ops = NULL;
    ret_change->aggregate_type = gs_map_text(value, "aggregateType");
    ret_change->aggregate_id = gs_map_text(value, "aggregateId");
    ret_change->prefix = "/ops";
    int error = gs_ops_parse(gs_map_get(value, "ops"), "/ops", &command->arena, &ops, &ret_change->op_count, &problem);
    if (error != 0) {
        fail(problem.detail, error);
    }
    ret_change->ops = ops;
}

static void play(struct player *player, struct gs_slice line) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write_change changes[CHANGES_MAX] = {0};
    struct gs_slice body = gs_map_get(line, "body");
    struct gs_slice list = gs_map_get(body, "changes");
    struct gs_write write = {
        .event_type = gs_map_text(body, "eventType"), .actor = gs_map_text(line, "actor"), .changes = changes};
    struct gs_reader reader;
    struct gs_slice time = gs_map_get(line, "time");
    gs_reader_init(&reader, time.bytes, time.length);
    player->now_ms = BEGIN_S * UINT64_C(1000) + gs_read_uint(&reader);
    gs_reader_init(&reader, list.bytes, list.length);
    write.change_count = list.length > 0 ? gs_read_array(&reader, CHANGES_MAX) : 1;
    for (uint32_t i = 0; i < write.change_count; i++) {
        read_change(command, list.length > 0 ? gs_skip_value(&reader) : body, &changes[i]);
    }
    command->request.write.writes = &write;
    command->request.write.count = 1;
    step(player, (struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
    if (command->error != 0) {
        fail("a write", command->error);
    }
    if (command->result.write.items[0].error != 0) {
        printf("%llu refused %s\n", (unsigned long long)player->step,
               gs_error_name(command->result.write.items[0].error));
    }
    gs_command_free(command);
}

int main(void) {
    static const uint8_t seed[GS_SEED_SIZE] = {7};
    struct player player = {.now_ms = BEGIN_S * UINT64_C(1000)};
    struct gs_trust_entry home = {.region = "home"};
    struct gs_trust trust = {.entries = &home, .count = 1};
    struct gs_core_config config = {.cluster = gs_cluster_from_name("test"),
                                    .trust = &trust,
                                    .max_skew_ms = 60000,
                                    .sync_interval_ms = 500,
                                    .ack_interval_ms = 5000,
                                    .idempotency_ms = 1000,
                                    .idempotency_max = 1000,
                                    .reads = GS_FORM_NEWEST,
                                    .now_ms = player.now_ms};
    gs_key_pair_from_seed(seed, &config.keys);
    home.key = config.keys.public_key;
    player.oddities = gs_anomalies_new(NULL, secret);
    int error = gs_core_new(&config, &player.core);
    if (error != 0 || player.oddities == NULL) {
        fail("a new core", error);
    }
    step(&player, (struct gs_core_event){.type = GS_CORE_START});
    step(&player, (struct gs_core_event){.type = GS_CORE_TICK}); /* it declares what it reads */
    char *line = NULL;
    size_t room = 0;
    struct gs_problem problem = {0};
    for (ssize_t length = getline(&line, &room, stdin); length > 0; length = getline(&line, &room, stdin)) {
        struct gs_buffer value = {0};
        error = gs_json_parse(line, (size_t)length, GS_VALUE_DEPTH_MAX + 8, &value, &problem);
        if (error != 0) {
            fail(problem.detail, error);
        }
        play(&player, gs_slice_make(value.bytes, value.length));
        gs_buffer_close(&value);
        player.step++;
    }
    free(line);
    gs_core_free(player.core);
    gs_anomalies_free(player.oddities);
    return 0;
}
