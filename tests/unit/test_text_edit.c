/* The cached JSON of an aggregate must equal a fresh rendering, whatever has changed its lists and logs. */
#include "tests/unit/failing_memory.h"
#include "tests/unit/random.h"
#include "tests/unit/replica_fixture.h"

#include <globalstate/entries.h>
#include <globalstate/packer.h>

#include <stdio.h>

enum { WRITERS = 3, DELAYED_MAX = 8, ID_SIZE = 96 };

/* The writers' events reach `fresh` and `cached` in the same order, which need not be causal. */
struct history {
    struct random random;
    struct replica writers[WRITERS];
    struct gs_aggregate *fresh, *cached;
    struct gs_packer packer;
    struct gs_delta delayed[DELAYED_MAX];
    uint32_t delayed_count;
    struct gs_arena arena;
};

static void assert_renders_alike(struct history *history) {
    struct gs_buffer fresh = {0};
    struct gs_buffer cached = {0};
    assert_int_equal(gs_aggregate_write_json(history->fresh, &fresh), 0);
    assert_int_equal(gs_aggregate_write_json(history->cached, &cached), 0);
    gs_buffer_byte(&fresh, 0);
    gs_buffer_byte(&cached, 0);
    assert_string_equal((const char *)cached.bytes, (const char *)fresh.bytes);
    gs_buffer_close(&fresh);
    gs_buffer_close(&cached);
}

static void deliver(struct history *history, const struct gs_delta *delta) {
    assert_int_equal(gs_aggregate_apply(history->fresh, delta), 0);
    assert_int_equal(gs_aggregate_apply(history->cached, delta), 0);
    gs_packer_add(&history->packer, history->cached, history);
    while (history->packer.count > 0) {
        (void)gs_packer_pack_oldest(&history->packer, &(size_t){0});
    }
}

static void open_history(struct history *history, uint64_t seed, const struct gs_memory *memory) {
    *history = (struct history){.random = {.state = seed},
                                .fresh = gs_aggregate_new(NULL),
                                .cached = gs_aggregate_new(memory),
                                .packer.is_eager = true};
    for (int i = 0; i < WRITERS; i++) {
        history->writers[i] = replica_new(i + 1);
    }
}

static void close_history(struct history *history) {
    for (int i = 0; i < WRITERS; i++) {
        gs_aggregate_free(history->writers[i].state);
    }
    gs_aggregate_free(history->fresh);
    gs_aggregate_free(history->cached);
    gs_arena_close(&history->arena);
}

/* The values contain every character that delimits an element. */
static void draw_values(struct random *random, uint32_t count, struct gs_buffer *ops) {
    static const char *const forms[][2] = {{"", ""},
                                           {"'a card, number ", "'"},
                                           {"'\\\\\\'],[{\\n", "\\\\'"},
                                           {"{'from':'}','items':[[],{},", "]}"},
                                           {"[1.5,null,", "]"}};
    gs_buffer_text(ops, "'values':[");
    for (uint32_t i = 0; i < count; i++) {
        const char *const *form = forms[random_below(random, sizeof forms / sizeof *forms)];
        gs_buffer_printf(ops, "%s%s%u%s", i > 0 ? "," : "", form[0], (unsigned)random_below(random, 999), form[1]);
    }
    gs_buffer_byte(ops, ']');
}

/* Appends the member `id` of the mail's entry at `index`, or an index if the writer has no such entry. */
static void write_id(const struct replica *writer, uint32_t index, struct gs_buffer *ops) {
    const struct gs_slice name = gs_slice_make("mail", 4);
    struct gs_buffer page = {0};
    struct gs_problem problem;
    char id[ID_SIZE];
    (void)gs_aggregate_write_entries(writer->state, NULL, &(struct gs_path){.depth = 1, .names = &name},
                                     &(struct gs_entries_wanted){.from = index, .limit = 1}, &page, &problem);
    gs_buffer_byte(&page, 0);
    const char *member = strstr((const char *)page.bytes, "\"id\":\"");
    if (member && sscanf(member, "\"id\":\"%95[^\"]", id) == 1) {
        gs_buffer_printf(ops, "'id':'%s'", id);
    } else {
        gs_buffer_text(ops, "'index':0");
    }
    gs_buffer_close(&page);
}

static void draw_op(struct random *random, const struct replica *writer, struct gs_buffer *ops) {
    const char *list = random_below(random, 3) > 0 ? "/deck" : "/a/\\'[,";
    const unsigned index = (unsigned)random_below(random, 1 + random_below(random, 40));
    const unsigned count = 1 + (unsigned)random_below(random, 1 + random_below(random, 4));
    const unsigned choice = (unsigned)random_below(random, 100);
    if (choice < 40) {
        gs_buffer_printf(ops, "{'op':'append','path':'/mail',%s",
                         choice < 30   ? "'keep':12,"
                         : choice < 31 ? "'keep':2,"
                                       : "");
        draw_values(random, count, ops);
    } else if (choice < 45) {
        gs_buffer_printf(ops, "{'op':'update','path':'/mail','value':'read %u',", choice * index);
        write_id(writer, index % 12, ops);
    } else if (choice < 49) {
        gs_buffer_printf(ops, "{'op':'delete','path':'/mail','index':%u", index % 12);
    } else if (choice < 76) {
        gs_buffer_printf(ops, "{'op':'insert','path':'%s','index':%u,", list, index);
        draw_values(random, count, ops);
    } else if (choice < 99) {
        gs_buffer_printf(ops, "{'op':'delete','path':'%s','index':%u,'count':%u", list, index, count);
    } else {
        gs_buffer_printf(ops, "{'op':'unset','path':'%s'", index % 2 == 0 ? list : "/mail");
    }
    gs_buffer_byte(ops, '}');
}

/* The clocks differ by a few events, so that an entry can arrive in the middle of a log. */
static void write_event(struct history *history, uint64_t round) {
    struct random *random = &history->random;
    struct replica *writer = &history->writers[random_below(random, WRITERS)];
    struct gs_buffer ops = {0};
    struct gs_delta delta;
    struct gs_problem problem;
    if (random_below(random, 3) > 0) {
        for (int i = 0; i < WRITERS; i++) {
            assert_int_equal(gs_aggregate_join(writer->state, history->writers[i].state), 0);
        }
    }
    for (uint32_t i = 0, count = 1 + random_below(random, 2); i < count; i++) {
        gs_buffer_byte(&ops, i == 0 ? '[' : ',');
        draw_op(random, writer, &ops);
    }
    gs_buffer_append(&ops, "]", 2);
    const uint64_t clock = 1 + round + random_below(random, 3);
    if (replica_prepare(writer, clock, (const char *)ops.bytes, &history->arena, &delta, &problem) == 0) {
        assert_int_equal(gs_aggregate_apply(writer->state, &delta), 0);
        writer->seq++;
        history->delayed[history->delayed_count++] = delta;
    }
    gs_buffer_close(&ops);
}

static void test_random_histories(void **state) {
    (void)state;
    enum { HISTORIES = 40, ROUNDS = 250 };
    for (uint64_t seed = 1; seed <= HISTORIES; seed++) {
        struct history history;
        open_history(&history, seed, NULL);
        for (uint64_t round = 0; round < ROUNDS; round++) {
            write_event(&history, round);
            while (history.delayed_count > random_below(&history.random, 1 + (uint32_t)seed % DELAYED_MAX)) {
                struct gs_delta *delta = &history.delayed[random_below(&history.random, history.delayed_count)];
                deliver(&history, delta);
                *delta = history.delayed[--history.delayed_count];
                if (random_below(&history.random, 4) > 0) {
                    assert_renders_alike(&history);
                }
            }
        }
        close_history(&history);
    }
}

static struct gs_delta write_ops(struct history *history, const char *ops) {
    return replica_write(&history->writers[0], history->writers[0].seq + 1, ops, &history->arena);
}

/* Gives the aggregates a log and a list that are cached as text. */
static void fill(struct history *history) {
    for (int i = 0; i < 20; i++) {
        const struct gs_delta delta = write_ops(history, "[{'op':'append','path':'/mail','value':'a letter'},"
                                                         "{'op':'insert','path':'/deck','index':0,'value':'a card'}]");
        deliver(history, &delta);
    }
    assert_renders_alike(history);
}

static const char *const edits[] = {
    "[{'op':'append','path':'/mail','value':'the next letter'}]",
    "[{'op':'append','path':'/mail','values':['the next letter',2],'keep':20}]",
    "[{'op':'insert','path':'/deck','index':7,'values':['the next card',2]}]",
    "[{'op':'delete','path':'/deck','index':0,'count':2},{'op':'insert','path':'/deck','index':20,'value':1}]"};

/* A rendering allocates in the aggregate only for a text that it has to create. */
static void test_edited_texts_are_not_rendered_again(void **state) {
    (void)state;
    struct failing_memory counting = {0};
    const struct gs_memory memory = failing_memory(&counting);
    struct history history;
    open_history(&history, 1, &memory);
    fill(&history);
    for (size_t i = 0; i < 3 * (sizeof edits / sizeof *edits); i++) {
        const struct gs_delta delta = write_ops(&history, edits[i % (sizeof edits / sizeof *edits)]);
        deliver(&history, &delta);
        const uint64_t allocations = counting.count;
        assert_renders_alike(&history);
        assert_int_equal(counting.count, allocations);
    }
    close_history(&history);
    assert_int_equal(counting.live, 0);
}

static void test_an_edit_without_memory_discards_the_text(void **state) {
    (void)state;
    for (size_t i = 0; i + 1 < sizeof edits / sizeof *edits; i++) {
        bool has_failed = true;
        for (uint64_t nth = 1; has_failed; nth++) {
            struct failing_memory failing = {0};
            const struct gs_memory memory = failing_memory(&failing);
            struct history history;
            open_history(&history, 1, &memory);
            fill(&history);
            const struct gs_delta delta = write_ops(&history, edits[i]);
            failing.fail_at = failing.count + nth;
            (void)gs_aggregate_apply(history.cached, &delta);
            has_failed = failing.count >= failing.fail_at;
            failing.fail_at = 0;
            deliver(&history, &delta);
            assert_renders_alike(&history);
            close_history(&history);
            assert_int_equal(failing.live, 0);
        }
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_histories),
        cmocka_unit_test(test_edited_texts_are_not_rendered_again),
        cmocka_unit_test(test_an_edit_without_memory_discards_the_text),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
