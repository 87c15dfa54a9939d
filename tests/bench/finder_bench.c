/* How long it takes to find events by who wrote them, what they are and when, in a very long log.
 *
 *     finder_bench [EVENTS] [DIRECTORY]     default: 1,000,000, in a folder of /tmp that is removed at the end
 *
 * Writes a log of batches of 20 events to an SQLite store, a second of the log's time each, and notes it. Then the 20
 * newest events are found and read for questions of several kinds; printed are the median and the slowest one in 100.
 */
#include "node/base/clock.h"
#include "node/store/finder/finder.h"
#include "node/store/store.h"
#include "tests/support/batches.h"
#include "tests/unit/random.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { BATCH = 20, AT_ONCE = 500, QUESTIONS = 300, WANTED = 20, SERVERS = 20, PLAYERS = 100, KINDS = 50 };

#define START_MS UINT64_C(1767225600000)

static struct random randoms = {.state = 1};

/* Most is written by servers; one event in a thousand is some player's. */
static struct gs_slice draw_actor(char text[16]) {
    bool player = random_below(&randoms, 1000) == 0;
    return gs_slice_make(text, (size_t)snprintf(text, 16, player ? "player-%u" : "server-%u",
                                                random_below(&randoms, player ? PLAYERS : SERVERS)));
}

static void make_batch(struct test_author *author, uint64_t number, struct gs_buffer *out) {
    struct gs_event events[BATCH] = {0};
    struct gs_event_change changes[BATCH] = {0};
    char names[BATCH][3][16];
    for (uint32_t i = 0; i < BATCH; i++) {
        gs_hlc clock = gs_hlc_from_ms(START_MS + number * 1000 + i);
        uint64_t seq = author->next_seq + i;
        changes[i] = (struct gs_event_change){
            .aggregate_type = gs_slice_make("player", 6),
            .aggregate_id =
                gs_slice_make(names[i][0], (size_t)snprintf(names[i][0], 16, "p%u", random_below(&randoms, 100000))),
            .delta = {.origin = author->origin, .seq = seq, .previous = seq - 1, .clock = clock}};
        events[i] = (struct gs_event){
            .seq = seq,
            .clock = clock,
            .event_type =
                gs_slice_make(names[i][1], (size_t)snprintf(names[i][1], 16, "kind.%u", random_below(&randoms, KINDS))),
            .actor = draw_actor(names[i][2]),
            .change_count = 1,
            .changes = &changes[i]};
    }
    test_author_seal(author, events, BATCH, NULL, 0, out);
}

static void write_log(struct gs_store *store, uint64_t batches) {
    struct test_author author;
    struct gs_buffer records = {0};
    bool more = true;
    test_author_init(&author, 1);
    for (uint64_t done = 0; done < batches; done += AT_ONCE) {
        records.length = 0;
        for (uint32_t i = 0; i < AT_ONCE; i++) {
            make_batch(&author, done + i, &records);
        }
        TEST_REQUIRE(store->methods->append(store, gs_slice_make(records.bytes, records.length), AT_ONCE) == 0);
        TEST_REQUIRE(store->methods->project(store, 100000, &more) == 0);
    }
    while (more) {
        TEST_REQUIRE(store->methods->project(store, 100000, &more) == 0);
    }
    gs_buffer_close(&records);
}

static bool is_wanted(const struct gs_finder_question *question, const struct gs_event *event) {
    uint64_t ms = gs_hlc_ms(event->clock);
    return (question->actor.length == 0 || gs_slice_compare(question->actor, event->actor) == 0) &&
           (question->event_type.length == 0 || gs_slice_compare(question->event_type, event->event_type) == 0) &&
           ms >= question->from_ms && ms <= question->to_ms;
}

static uint32_t count_wanted(struct gs_history_reader *reader, uint64_t position,
                             const struct gs_finder_question *question) {
    struct gs_buffer bytes = {0};
    struct gs_arena arena = {0};
    struct gs_record record;
    struct gs_batch_head head = {0};
    struct gs_event *events = NULL;
    uint32_t count = 0;
    TEST_REQUIRE(reader->methods->record(reader, position, &bytes) == 0 &&
                 gs_record_parse(gs_slice_make(bytes.bytes, bytes.length), &record) == 0 &&
                 gs_batch_parse_head(record.batch.bytes, record.batch.length, &head) == 0 &&
                 gs_batch_decode(&head, &arena, &events) == 0);
    for (uint32_t i = 0; i < head.count; i++) {
        count += is_wanted(question, &events[i]) ? 1 : 0;
    }
    gs_arena_close(&arena);
    gs_buffer_close(&bytes);
    return count;
}

/* Microseconds. */
static uint64_t ask(struct gs_finder *finder, struct gs_history_reader *reader,
                    const struct gs_finder_question *question) {
    uint64_t began = gs_mono_us();
    uint64_t position = UINT64_MAX;
    uint32_t found = 0;
    while (found < WANTED && gs_finder_next(finder, question, position, true, &position) == 0) {
        found += count_wanted(reader, position, question);
        position--;
    }
    return gs_mono_us() - began;
}

static int by_size(const void *a, const void *b) {
    const uint64_t *x = a;
    const uint64_t *y = b;
    return *x < *y ? -1 : *x > *y;
}

static void measure(const char *title, struct gs_finder *finder, struct gs_history_reader *reader, uint64_t batches,
                    bool names_player, bool names_kind, bool names_hour) {
    uint64_t times[QUESTIONS];
    char player[16];
    char kind[16];
    for (int i = 0; i < QUESTIONS; i++) {
        struct gs_finder_question question = {.to_ms = UINT64_MAX};
        if (names_player) {
            int length = snprintf(player, sizeof player, "player-%u", random_below(&randoms, PLAYERS));
            question.actor = gs_slice_make(player, (size_t)length);
        }
        if (names_kind) {
            int length = snprintf(kind, sizeof kind, "kind.%u", random_below(&randoms, KINDS));
            question.event_type = gs_slice_make(kind, (size_t)length);
        }
        if (names_hour) {
            question.from_ms = START_MS + (uint64_t)random_below(&randoms, (uint32_t)batches) * 1000;
            question.to_ms = question.from_ms + 3600000;
        }
        times[i] = ask(finder, reader, &question);
    }
    const int middle = QUESTIONS / 2;
    const int last = QUESTIONS * 99 / 100;
    qsort(times, QUESTIONS, sizeof times[0], by_size);
    printf("  %-48s median %7.2f ms   p99 %7.2f ms\n", title, (double)times[middle] / 1000, (double)times[last] / 1000);
}

static void run(struct gs_store *store, const char *directory, uint64_t batches) {
    struct gs_finder *finder = NULL;
    struct gs_history_reader *reader = NULL;
    struct gs_problem problem;
    char path[256];
    struct stat file = {0};
    uint64_t left = 1;
    uint64_t began = gs_mono_ms();
    write_log(store, batches);
    printf("%llu events in %llu batches, written and indexed in %.0f s\n", (unsigned long long)batches * BATCH,
           (unsigned long long)batches, (double)(gs_mono_ms() - began) / 1000);
    if (gs_finder_open(directory, &finder, &problem) != 0 || store->methods->open_history(store, &reader) != 0 ||
        reader == NULL || reader->methods->begin(reader) != 0) {
        exit(1);
    }
    began = gs_mono_ms();
    while (left > 0) {
        TEST_REQUIRE(gs_finder_follow(finder, reader, &left) == 0);
    }
    (void)snprintf(path, sizeof path, "%s/finder.db", directory);
    (void)stat(path, &file);
    printf("noted in %.1f s, %lld MB\n", (double)(gs_mono_ms() - began) / 1000, (long long)file.st_size / 1000000);
    measure("the newest 20 of a subject, one event in 100,000", finder, reader, batches, true, false, false);
    measure("… of one type", finder, reader, batches, true, true, false);
    measure("… of some hour", finder, reader, batches, true, false, true);
    measure("the newest 20 of a type and an hour", finder, reader, batches, false, true, true);
    reader->methods->end(reader);
    reader->methods->close(reader);
    gs_finder_close(finder);
}

int main(int argc, char **argv) {
    uint64_t events = argc > 1 ? strtoull(argv[1], NULL, 10) : 1000000;
    char folder[] = "/tmp/gs-finder-bench-XXXXXX";
    const char *directory = argc > 2 ? argv[2] : mkdtemp(folder);
    char text[300];
    struct gs_store *store = NULL;
    struct gs_problem problem;
    TEST_REQUIRE(directory != NULL);
    (void)snprintf(text, sizeof text, "sqlite:%s/globalstate.db", directory);
    TEST_REQUIRE(gs_store_open(text, &store, &problem) == 0);
    run(store, directory, (events / BATCH + AT_ONCE - 1) / AT_ONCE * AT_ONCE);
    store->methods->close(store);
    if (argc <= 2) {
        static const char *const names[] = {"globalstate.db", "globalstate.db.lock", "finder.db"};
        for (int i = 0; i < 3; i++) {
            (void)snprintf(text, sizeof text, "%s/%s", directory, names[i]);
            (void)remove(text);
        }
        (void)remove(directory);
    }
    return 0;
}
