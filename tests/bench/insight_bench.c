/* What analytics cost: CPU time an event, beside what reading the event from its record takes.
 *
 *     insight_bench [PLAYERS]     how many there are that win fights; 5,000
 *
 * Each event is a won fight: gold, experience and a win for one player, 10 to a record. Reading and counting take
 * turns; the median of all turns is printed. */
#include "node/insight/insight.h"
#include "tests/support/batches.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { RECORDS = 20000, EVENTS = 10, FIELDS = 3, TURNS = 9 };

static double cpu_us(void) {
    struct timespec now;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

static void write_record(struct test_author *author, uint32_t players, uint32_t number, struct gs_buffer *ret_record) {
    static const struct gs_slice names[FIELDS] = {
        {(const uint8_t *)"gold", 4}, {(const uint8_t *)"xp", 2}, {(const uint8_t *)"wins", 4}};
    char ids[EVENTS][16];
    struct gs_change changes[EVENTS][FIELDS];
    struct gs_event_change changed[EVENTS];
    struct gs_event events[EVENTS];
    memset(changes, 0, sizeof changes);
    for (uint32_t i = 0; i < EVENTS; i++) {
        uint32_t player = (number * EVENTS + i) * 2654435761U % players;
        gs_hlc clock = gs_hlc_from_ms(gs_hlc_ms(author->clock) + 1) + i;
        uint64_t seq = author->next_seq + i;
        struct gs_slice id = gs_slice_make(ids[i], (size_t)snprintf(ids[i], sizeof ids[i], "p%u", player));
        for (uint32_t j = 0; j < FIELDS; j++) {
            changes[i][j] = (struct gs_change){.kind = GS_OP_INCREMENT,
                                               .index = j,
                                               .path = {.depth = 1, .names = &names[j]},
                                               .by = 1 + player % (j == 0 ? 900 : 12),
                                               .fresh = true};
        }
        changed[i] = (struct gs_event_change){
            .aggregate_type = gs_slice_make("player", 6),
            .aggregate_id = id,
            .delta = {.origin = author->origin, .seq = seq, .clock = clock, .count = FIELDS, .changes = changes[i]}};
        events[i] = (struct gs_event){.seq = seq,
                                      .clock = clock,
                                      .event_type = gs_slice_make("fight.won", 9),
                                      .actor = id,
                                      .change_count = 1,
                                      .changes = &changed[i]};
    }
    test_author_seal(author, events, EVENTS, NULL, 0, ret_record);
}

/* Microseconds an event; `insight` NULL: they are read, and that is all. */
static double turn(const struct gs_buffer *records, struct gs_insight *insight) {
    double begin = cpu_us();
    for (uint32_t i = 0; i < RECORDS; i++) {
        struct gs_record record;
        struct gs_batch_head head;
        struct gs_arena arena = {0};
        struct gs_event *events = NULL;
        TEST_REQUIRE(gs_record_parse(gs_slice_make(records[i].bytes, records[i].length), &record) == 0);
        TEST_REQUIRE(gs_batch_read_head(record.batch.bytes, record.batch.length, &head) == 0);
        TEST_REQUIRE(gs_batch_decode(&head, &arena, &events) == 0);
        TEST_REQUIRE(gs_record_attach_sealed(&record, events, head.count) == 0);
        if (insight != NULL) {
            const struct gs_insight_source source = {
                .region = "home", .is_ours = true, .now_ms = gs_hlc_ms(head.clock_last)};
            gs_insight_see(insight, events, head.count, &source);
        }
        gs_arena_close(&arena);
    }
    return (cpu_us() - begin) / RECORDS / EVENTS;
}

static int compare(const void *a, const void *b) {
    double left = *(const double *)a;
    double right = *(const double *)b;
    return left < right ? -1 : left > right;
}

int main(int argc, char **argv) {
    static const uint8_t secret[GS_SECRET_SIZE] = {1};
    static struct gs_buffer records[RECORDS];
    uint32_t players = argc > 1 ? (uint32_t)strtoul(argv[1], NULL, 10) : 5000;
    players = players == 0 ? 1 : players;
    struct gs_insight *insight = gs_insight_new(secret);
    struct test_author author;
    double times[2][TURNS];
    TEST_REQUIRE(insight != NULL);
    test_author_init(&author, 1);
    for (uint32_t i = 0; i < RECORDS; i++) {
        write_record(&author, players, i, &records[i]);
    }
    for (int i = 0; i < TURNS; i++) {
        times[0][i] = turn(records, NULL);
        times[1][i] = turn(records, insight);
    }
    qsort(times[0], TURNS, sizeof times[0][0], compare);
    qsort(times[1], TURNS, sizeof times[1][0], compare);
    printf("%u players: reading an event %.2f us, reading and counting it %.2f us; %.1f MB of memory\n", players,
           times[0][TURNS / 2], times[1][TURNS / 2], (double)gs_insight_bytes(insight) / 1e6);
    for (uint32_t i = 0; i < RECORDS; i++) {
        gs_buffer_close(&records[i]);
    }
    gs_insight_free(insight);
    return 0;
}
