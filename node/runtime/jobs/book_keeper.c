#include "node/runtime/jobs/book_keeper.h"

#include "node/base/system/log.h"
#include "node/core/show/books.h"
#include "node/store/books.h"
#include "node/store/engine.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    CONFLICTS_A_LOOK = 128, /* a fraction of a millisecond */
    WAITING_MAX = 64,       /* with so many lists waiting, the ledger keeps the rest */
    PEERS_EVERY = 50,       /* looks */
    PEERS_FIRST = 5
};

struct gs_book_keeper {
    struct gs_books *books;
    uint64_t conflicts; /* entries up to this number were handed over */
    uint32_t looks;
};

int gs_book_keeper_new(const char *database_url, struct gs_book_keeper **ret_keeper) {
    *ret_keeper = NULL;
    const struct gs_store_engine *engine = gs_store_engine_of(database_url, NULL);
    if (engine == NULL || engine->open_books == NULL) {
        return 0;
    }
    struct gs_book_keeper *keeper = calloc(1, sizeof *keeper);
    int error = engine->open_books(database_url, &keeper->books);
    if (error != 0) {
        free(keeper);
        return error;
    }
    *ret_keeper = keeper;
    return 0;
}

void gs_book_keeper_close(struct gs_book_keeper *keeper) {
    if (keeper != NULL) {
        keeper->books->methods->close(keeper->books);
        free(keeper);
    }
}

bool gs_book_keeper_is_idle(const struct gs_book_keeper *keeper) {
    return keeper == NULL || keeper->books->methods->waiting(keeper->books) == 0;
}

static bool is_job(const char *name) {
    static const char prefix[] = GS_JOB_NOTE_PREFIX;
    return strncmp(name, prefix, sizeof prefix - 1) == 0;
}

bool gs_book_keeper_note(struct gs_book_keeper *keeper, const char *name, struct gs_buffer *bytes) {
    if (keeper == NULL || !is_job(name)) {
        return false;
    }
    keeper->books->methods->put(keeper->books, GS_BOOK_JOBS, name, bytes);
    return true;
}

struct move {
    struct gs_book_keeper *keeper;
    const struct gs_note_place *place;
    gs_notes_fn visit;
    void *context;
    bool remove; /* the jobs' files: they are in the books by now */
};

static int visit_file(void *context, const char *name, struct gs_slice bytes) {
    const struct move *move = context;
    if (!is_job(name)) {
        return move->remove ? 0 : move->visit(move->context, name, bytes);
    }
    if (move->remove) {
        return gs_note_place_put(move->place, name, (struct gs_slice){0});
    }
    struct gs_buffer copy = {0};
    gs_buffer_append(&copy, bytes.bytes, bytes.length);
    if (copy.length > 0) {
        move->keeper->books->methods->put(move->keeper->books, GS_BOOK_JOBS, name, &copy);
    }
    gs_buffer_close(&copy);
    return 0;
}

int gs_book_keeper_visit(struct gs_book_keeper *keeper, const struct gs_note_place *place, gs_notes_fn visit,
                         void *context, struct gs_problem *problem) {
    if (keeper == NULL) {
        return gs_note_rows_visit(place->store, "", visit, context, problem);
    }
    struct move move = {.keeper = keeper, .place = place, .visit = visit, .context = context};
    int error = gs_note_rows_visit(place->store, "", visit_file, &move, problem);
    if (error == 0) {
        error = keeper->books->methods->visit_jobs(keeper->books, visit, context, problem);
        if (error == GS_EBUSY) {
            gs_log(GS_LOG_WARNING, "sync_jobs_unread", "%s; the node starts without them", problem->detail);
            *problem = (struct gs_problem){0};
            return 0;
        }
    }
    if (error == 0) {
        move.remove = true;
        error = gs_note_rows_visit(place->store, GS_JOB_NOTE_PREFIX, visit_file, &move, problem);
    }
    return error;
}

void gs_book_keeper_begin(struct gs_book_keeper *keeper, const struct gs_core *core) {
    if (keeper == NULL) {
        return;
    }
    struct gs_buffer number = {0};
    gs_buffer_printf(&number, "%" PRIu64, gs_core_conflicts_recorded(core));
    keeper->books->methods->put(keeper->books, GS_BOOK_NO_CONFLICTS, "", &number);
    gs_buffer_close(&number);
    keeper->conflicts = 0;
    keeper->looks = 0;
}

static void look_for_conflicts(struct gs_book_keeper *keeper, const struct gs_core *core) {
    if (gs_core_conflicts_recorded(core) <= keeper->conflicts ||
        keeper->books->methods->waiting(keeper->books) >= WAITING_MAX) {
        return;
    }
    struct gs_buffer list = {0};
    uint64_t last = keeper->conflicts;
    gs_core_write_conflicts(core, keeper->conflicts, CONFLICTS_A_LOOK, &list, &last);
    if (last > keeper->conflicts) {
        char name[24];
        snprintf(name, sizeof name, "%" PRIu64, last);
        keeper->books->methods->put(keeper->books, GS_BOOK_CONFLICTS, name, &list);
        keeper->conflicts = last;
    }
    gs_buffer_close(&list);
}

void gs_book_keeper_look(struct gs_book_keeper *keeper, const struct gs_core *core) {
    if (keeper == NULL) {
        return;
    }
    look_for_conflicts(keeper, core);
    if (keeper->looks++ % PEERS_EVERY == PEERS_FIRST) {
        struct gs_buffer list = {0};
        gs_core_write_peers(core, &list);
        if (list.length > 2) {
            keeper->books->methods->put(keeper->books, GS_BOOK_PEERS, "", &list);
        }
        gs_buffer_close(&list);
    }
}
