#include "node/runtime/recovery/kept_reader.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { BATCH_STATES = 1024, BATCH_BYTES = 1024 * 1024, AHEAD = 4 /* batches that are read and not taken yet */ };

enum kind { STATES, CHECKPOINT, ENTRIES };

struct batch {
    struct batch *next;
    enum kind kind;
    struct gs_arena arena;
    size_t bytes;
    uint64_t numbers[2];          /* low and position, or first and last */
    enum gs_keep_journal journal; /* ENTRIES */
    struct gs_slice text;         /* CHECKPOINT, ENTRIES */
    uint32_t count;
    struct gs_keep_state states[]; /* STATES */
};

struct reading {
    struct gs_store *store;
    const struct gs_kept_taker *taker;
    struct gs_problem *problem;
    struct batch *open; /* the batch that the reading thread is filling */
    pthread_mutex_t lock;
    pthread_cond_t news;
    struct batch *first, **end;
    uint32_t waiting;
    int stop;  /* the error with which the consumer has stopped, or 0 */
    int error; /* the result of the reading thread */
    bool over;
};

static void free_batch(struct batch *batch) {
    if (batch != NULL) {
        gs_arena_close(&batch->arena);
        free(batch);
    }
}

/* Takes ownership of the batch. Returns 0, or the error with which the consumer has stopped. */
static int hand_over(struct reading *reading, struct batch *batch) {
    if (batch == NULL) {
        return 0;
    }
    pthread_mutex_lock(&reading->lock);
    while (reading->waiting >= AHEAD && reading->stop == 0) {
        pthread_cond_wait(&reading->news, &reading->lock);
    }
    int stop = reading->stop;
    if (stop == 0) {
        *reading->end = batch;
        reading->end = &batch->next;
        reading->waiting++;
        pthread_cond_broadcast(&reading->news);
    }
    pthread_mutex_unlock(&reading->lock);
    if (stop != 0) {
        free_batch(batch);
    }
    return stop;
}

static struct batch *new_batch(enum kind kind, uint32_t states) {
    struct batch *batch = malloc(sizeof *batch + states * sizeof batch->states[0]);
    *batch = (struct batch){.kind = kind};
    return batch;
}

static void copy(struct batch *batch, struct gs_slice from, struct gs_slice *to) {
    const void *bytes = from.length > 0 ? gs_arena_copy(&batch->arena, from.bytes, from.length) : "";
    *to = gs_slice_make(bytes, from.length);
    batch->bytes += from.length;
}

static int hand_over_text(struct reading *reading, struct batch *batch, struct gs_slice text) {
    copy(batch, text, &batch->text);
    return hand_over(reading, batch);
}

static int on_checkpoint(void *context, uint64_t low, uint64_t position, struct gs_slice core) {
    struct batch *batch = new_batch(CHECKPOINT, 0);
    batch->numbers[0] = low;
    batch->numbers[1] = position;
    return hand_over_text(context, batch, core);
}

static int on_entries(void *context, enum gs_keep_journal journal, uint64_t first, uint64_t last,
                      struct gs_slice entries) {
    struct batch *batch = new_batch(ENTRIES, 0);
    batch->journal = journal;
    batch->numbers[0] = first;
    batch->numbers[1] = last;
    return hand_over_text(context, batch, entries);
}

static int on_state(void *context, const struct gs_keep_state *state) {
    struct reading *reading = context;
    struct gs_slice bytes;
    reading->open = reading->open != NULL ? reading->open : new_batch(STATES, BATCH_STATES);
    struct batch *batch = reading->open;
    struct gs_keep_state *to = &batch->states[batch->count];
    *to = *state;
    copy(batch, state->type, &to->type);
    copy(batch, state->id, &to->id);
    copy(batch, state->marks.indexed, &to->marks.indexed);
    copy(batch, gs_slice_make(state->state.bytes, state->state.length), &bytes);
    to->state = (struct gs_buffer){.bytes = (uint8_t *)(uintptr_t)bytes.bytes, .length = bytes.length};
    batch->count++;
    if (batch->count < BATCH_STATES && batch->bytes < BATCH_BYTES) {
        return 0;
    }
    reading->open = NULL;
    return hand_over(reading, batch);
}

static bool wants_bytes(void *context, struct gs_slice type, struct gs_slice id) {
    static const char own[] = "gs."; /* system aggregates stay in memory (node/core/cold) */
    (void)context;
    (void)id;
    return type.length >= sizeof own - 1 && memcmp(type.bytes, own, sizeof own - 1) == 0;
}

static void *run(void *context) {
    struct reading *reading = context;
    const struct gs_kept_visitor visitor = {.context = reading,
                                            .checkpoint = on_checkpoint,
                                            .entries = on_entries,
                                            .state = on_state,
                                            .wants_bytes = reading->taker->marks_suffice ? wants_bytes : NULL,
                                            .wants_rewind_point = true};
    int error = reading->store->methods->visit_kept(reading->store, &visitor, reading->problem);
    if (error == 0) {
        error = hand_over(reading, reading->open);
    } else {
        free_batch(reading->open);
    }
    pthread_mutex_lock(&reading->lock);
    reading->error = error;
    reading->over = true;
    pthread_cond_broadcast(&reading->news);
    pthread_mutex_unlock(&reading->lock);
    return NULL;
}

static int take(const struct gs_kept_taker *taker, const struct batch *batch) {
    switch (batch->kind) {
    case CHECKPOINT:
        return taker->checkpoint(taker->context, batch->numbers[0], batch->numbers[1], batch->text);
    case ENTRIES:
        return taker->entries(taker->context, batch->journal, batch->numbers[0], batch->numbers[1], batch->text);
    default:
        return taker->states(taker->context, batch->states, batch->count);
    }
}

static void take_all(struct reading *reading) {
    pthread_mutex_lock(&reading->lock);
    while (reading->first != NULL || !reading->over) {
        struct batch *batch = reading->first;
        if (batch == NULL) {
            pthread_cond_wait(&reading->news, &reading->lock);
            continue;
        }
        reading->first = batch->next;
        reading->end = reading->first == NULL ? &reading->first : reading->end;
        reading->waiting--;
        pthread_cond_broadcast(&reading->news);
        bool wanted = reading->stop == 0;
        pthread_mutex_unlock(&reading->lock);
        int stop = wanted ? take(reading->taker, batch) : 0;
        free_batch(batch);
        pthread_mutex_lock(&reading->lock);
        reading->stop = reading->stop != 0 ? reading->stop : stop;
    }
    pthread_mutex_unlock(&reading->lock);
}

int gs_kept_read(struct gs_store *store, const struct gs_kept_taker *taker, struct gs_problem *problem) {
    struct reading reading = {.store = store, .taker = taker, .problem = problem};
    pthread_t thread;
    reading.end = &reading.first;
    pthread_mutex_init(&reading.lock, NULL);
    pthread_cond_init(&reading.news, NULL);
    int error = pthread_create(&thread, NULL, run, &reading) == 0 ? 0 : GS_ENOMEM;
    if (error == 0) {
        take_all(&reading);
        (void)pthread_join(thread, NULL);
        error = reading.stop != 0 ? reading.stop : reading.error;
    }
    pthread_cond_destroy(&reading.news);
    pthread_mutex_destroy(&reading.lock);
    return error;
}
