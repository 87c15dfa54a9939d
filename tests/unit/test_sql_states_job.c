/* The limits of the job that maintains current_states. This file replaces the job's pool, gateway, core and table. */
#include "node/core/core.h"
#include "node/core/index/external.h"
#include "node/core/state/cells.h"
#include "node/model/view.h"
#include "node/runtime/jobs/sql_states.h"
#include "node/store/engine.h"
#include "node/store/state_table.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { PAGES = 140, NAME_SIZE = 16, SMALL_STATES = 127, LARGE_STATES = 64, LARGE_BYTES = 1 << 20 };

static const struct gs_background_kind *steps;
static void (*report_change)(void *context, struct gs_slice name);
static const struct gs_state_page *listed;
static unsigned listed_count, read_count, written_count;
static uint64_t stamp; /* of every aggregate */

/* Every row is new and outdated. */
static int list_rows(struct gs_state_table *table, struct gs_slice after, struct gs_state_page *page) {
    (void)table, (void)after;
    for (page->count = 0; page->count < GS_STATE_PAGE_ROWS; page->count++) {
        char *name = gs_arena_alloc(&page->arena, NAME_SIZE);
        assert_non_null(name);
        const int length = snprintf(name, NAME_SIZE, "t/%u", listed_count++);
        page->rows[page->count] = (struct gs_state_row){.name = gs_slice_make(name, (size_t)length), .stamp = 1};
    }
    listed = page;
    return 0;
}

static int write_rows(struct gs_state_table *table, const struct gs_state_page *page) {
    size_t bytes = 0;
    (void)table;
    for (uint32_t i = 0; i < page->count; i++) {
        assert_int_equal(page->rows[i].state.length > 0, stamp != 0);
        bytes += page->rows[i].state.length;
    }
    assert_in_range(bytes, 0, 9 * LARGE_BYTES);
    written_count += page->count;
    listed = NULL;
    return 0;
}

static struct gs_state_table *open_table(const char *url) {
    static struct gs_state_table table = {.list = list_rows, .write = write_rows};
    (void)url;
    return &table;
}

const struct gs_store_engine *gs_store_engine_of(const char *url, struct gs_problem *problem) {
    static const struct gs_store_engine engine = {.open_state_table = open_table};
    (void)url, (void)problem;
    return &engine;
}

void gs_background_pool_add(struct gs_background_pool *pool, struct gs_pooled_job *pooled,
                            const struct gs_background_kind *kind, void *context, uint64_t first_ms) {
    (void)pool, (void)pooled, (void)context, (void)first_ms;
    steps = kind;
}

void gs_background_request(struct gs_background *job, uint64_t delay_ms) {
    (void)job, (void)delay_ms;
}

void gs_gateway_call(struct gs_gateway *gateway, struct gs_command *command) {
    static char json[2 * LARGE_BYTES];
    (void)gateway;
    command->result.read.views = gs_arena_alloc(&command->arena, command->request.read.count * sizeof(void *));
    for (uint32_t i = 0; i < command->request.read.count; i++, read_count++) {
        const bool is_large = read_count >= SMALL_STATES && read_count < SMALL_STATES + LARGE_STATES;
        const size_t end = (size_t)snprintf(json, sizeof json, "},\"state\":%*s", is_large ? LARGE_BYTES : 0, "{}");
        (void)snprintf(json + end, sizeof json - end, ",\"updatedAt\":\"\"");
        struct gs_view *view =
            gs_view_new(gs_slice_make("t/a", 3), gs_slice_make(json, strlen(json)), (struct gs_slice){0});
        assert_non_null(view);
        view->exists = true;
        view->servers_part = (struct gs_servers_part){end, end};
        command->result.read.views[i] = view;
    }
}

void gs_external_observe(struct gs_core *core, void (*changed)(void *context, struct gs_slice name), void *context) {
    (void)core, (void)context;
    report_change = changed;
}

uint64_t gs_external_stamp(const struct gs_core *core, struct gs_slice name) {
    (void)core, (void)name;
    return stamp;
}

struct gs_slice gs_external_next(const struct gs_core *core, struct gs_slice after) {
    (void)core, (void)after;
    return (struct gs_slice){0};
}

bool gs_name_split(struct gs_slice name, struct gs_slice *ret_type, struct gs_slice *ret_id) {
    *ret_type = gs_slice_make(name.bytes, 1);
    *ret_id = gs_slice_make(name.bytes + 2, name.length - 2);
    return true;
}

bool gs_core_is_catching_up(const struct gs_core *core) {
    (void)core;
    return false;
}

/* Runs the job until it has listed so many pages. If `is_busy`, each aggregate changes when it has been listed. */
static void scan(unsigned pages, bool is_busy) {
    struct gs_core *core = (struct gs_core *)&stamp; /* only compared with NULL */
    const struct gs_sql_states_config config = {.core = &core, .types = "t", .interval_ms = 3600000};
    struct gs_sql_states *job = NULL;
    gs_sql_states_start(&config, &job);
    gs_sql_states_attach(job);
    for (listed_count = written_count = 0; listed_count < pages * GS_STATE_PAGE_ROWS;) {
        assert_true(steps->prepare(job));
        steps->step(job);
        steps->done(job);
        for (uint32_t i = 0; is_busy && listed != NULL && i < listed->count; i++) {
            report_change(job, listed->rows[i].name);
        }
    }
    gs_sql_states_free(job);
    assert_int_equal(written_count, listed_count - GS_STATE_PAGE_ROWS);
}

static void test_too_many_busy_names_do_not_stop_the_scan(void **state) {
    (void)state;
    stamp = 0;
    scan(PAGES, true);
}

static void test_large_states_after_small_ones_are_read_in_parts(void **state) {
    (void)state;
    stamp = 3;
    scan(2, false);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_too_many_busy_names_do_not_stop_the_scan),
                                       cmocka_unit_test(test_large_states_after_small_ones_are_read_in_parts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
