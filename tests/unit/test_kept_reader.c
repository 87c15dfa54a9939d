/* What a store has kept comes to its taker in order and whole, however much there is; who wants no more gets no more.
 */
#include "node/runtime/recovery/kept_reader.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { STATES = 10000, ENTRIES = 50, STATE_BYTES = 700, STOPPED = -1000, BROKEN = -2000 };

/* A store that has kept a checkpoint, entries and states, each of which says which one it is. */
struct store {
    struct gs_store store;
    uint32_t fails_at; /* state that cannot be read; UINT32_MAX: all can */
    uint32_t given;
    bool gives_bytes; /* of states that nobody wants the bytes of */
};

static struct gs_slice name(uint32_t number, char text[16]) {
    return gs_slice_make(text, (size_t)snprintf(text, 16, "p%u", number));
}

static int visit_state(struct store *store, const struct gs_kept_visitor *visitor, uint32_t i) {
    char text[16];
    uint8_t bytes[STATE_BYTES];
    memset(bytes, (int)(i % 251), sizeof bytes);
    struct gs_keep_state state = {.type = gs_slice_make(i % 100 == 0 ? "gs.x" : "player", i % 100 == 0 ? 4 : 6),
                                  .id = name(i, text),
                                  .version = i + 1,
                                  .marks = {.known = true, .ends_ms = i}};
    bool wanted = visitor->wants_bytes == NULL || visitor->wants_bytes(visitor->context, state.type, state.id);
    state.state = (struct gs_buffer){.bytes = bytes, .length = wanted ? i % STATE_BYTES : 0};
    int error = i == store->fails_at ? BROKEN : visitor->state(visitor->context, &state);
    memset(bytes, 0, sizeof bytes); /* all of it was only lent */
    memset(text, 0, sizeof text);
    store->given++;
    return error;
}

static int visit_kept(struct gs_store *base, const struct gs_kept_visitor *visitor, struct gs_problem *problem) {
    struct store *store = (struct store *)base;
    char text[16];
    (void)problem;
    int error = visitor->checkpoint(visitor->context, 3, 4, gs_slice_make("core", 4));
    for (uint32_t i = 0; error == 0 && i < ENTRIES; i++) {
        error = visitor->entries(visitor->context, i < 10 ? GS_KEEP_IDEMPOTENCY : GS_KEEP_LEDGER, i, i + 1,
                                 i == 7 ? gs_slice_make(NULL, 0) : name(i, text));
        memset(text, 0, sizeof text);
    }
    for (uint32_t i = 0; error == 0 && i < STATES; i++) {
        error = visit_state(store, visitor, i);
    }
    return error;
}

static const struct gs_store_methods methods = {.name = "test", .visit_kept = visit_kept};

struct taken {
    uint32_t checkpoints, entries, states;
    uint32_t stops_at; /* state after which it wants no more */
    bool marks_suffice;
};

static int on_checkpoint(void *context, uint64_t low, uint64_t position, struct gs_slice core) {
    struct taken *taken = context;
    assert_int_equal(taken->entries + taken->states, 0);
    assert_true(low == 3 && position == 4 && gs_slice_is(core, "core"));
    taken->checkpoints++;
    return 0;
}

static int on_entries(void *context, enum gs_keep_journal journal, uint64_t first, uint64_t last,
                      struct gs_slice entries) {
    struct taken *taken = context;
    char text[16];
    assert_int_equal(taken->checkpoints, 1);
    assert_int_equal(taken->states, 0);
    assert_int_equal(journal, taken->entries < 10 ? GS_KEEP_IDEMPOTENCY : GS_KEEP_LEDGER);
    assert_true(first == taken->entries && last == first + 1);
    assert_int_equal(gs_slice_compare(entries, taken->entries == 7 ? gs_slice_make("", 0) : name(taken->entries, text)),
                     0);
    taken->entries++;
    return 0;
}

static int on_states(void *context, const struct gs_keep_state *states, uint32_t count) {
    struct taken *taken = context;
    char text[16];
    assert_int_equal(taken->entries, ENTRIES);
    for (uint32_t i = 0; i < count; i++, taken->states++) {
        const struct gs_keep_state *state = &states[i];
        uint32_t number = taken->states;
        bool whole = !taken->marks_suffice || number % 100 == 0; /* the node's own are always whole */
        assert_int_equal(gs_slice_compare(state->id, name(number, text)), 0);
        assert_true(gs_slice_is(state->type, number % 100 == 0 ? "gs.x" : "player"));
        assert_true(state->version == number + 1 && state->marks.known && state->marks.ends_ms == number);
        assert_int_equal(state->state.length, whole ? number % STATE_BYTES : 0);
        for (size_t at = 0; at < state->state.length; at++) {
            assert_int_equal(state->state.bytes[at], number % 251);
        }
    }
    return taken->states >= taken->stops_at ? STOPPED : 0;
}

static int read_all(struct store *store, struct taken *taken) {
    const struct gs_kept_taker taker = {.context = taken,
                                        .checkpoint = on_checkpoint,
                                        .entries = on_entries,
                                        .states = on_states,
                                        .marks_suffice = taken->marks_suffice};
    struct gs_problem problem = {0};
    store->store.methods = &methods;
    return gs_kept_read(&store->store, &taker, &problem);
}

static void test_all_of_it(void **state) {
    (void)state;
    for (int marks_suffice = 0; marks_suffice < 2; marks_suffice++) {
        struct store store = {.fails_at = UINT32_MAX};
        struct taken taken = {.stops_at = UINT32_MAX, .marks_suffice = marks_suffice == 1};
        assert_int_equal(read_all(&store, &taken), 0);
        assert_int_equal(taken.states, STATES);
    }
}

static void test_the_taker_wants_no_more(void **state) {
    (void)state;
    struct store store = {.fails_at = UINT32_MAX};
    struct taken taken = {.stops_at = 1};
    assert_int_equal(read_all(&store, &taken), STOPPED);
    assert_in_range(taken.states, 1, STATES / 2);
    assert_in_range(store.given, taken.states, STATES - 1); /* the store is not read to its end */
}

static void test_the_store_fails(void **state) {
    (void)state;
    struct store store = {.fails_at = STATES / 2};
    struct taken taken = {.stops_at = UINT32_MAX};
    assert_int_equal(read_all(&store, &taken), BROKEN);
    assert_in_range(taken.states, 0, STATES / 2);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_of_it),
        cmocka_unit_test(test_the_taker_wants_no_more),
        cmocka_unit_test(test_the_store_fails),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
