#include "node/service/pipeline/ordering.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

/* A write that was returned this often waits until it is first. Otherwise n failing writes would cost n² commands. */
enum { RETURNS_MAX = 3 };

struct gs_ordering_queue {
    struct gs_table_entry entry;
    struct gs_ordering_place *first, *last;
    uint64_t applied; /* gs_write_order: only the core's thread uses it */
    uint8_t key[];    /* the connection's address, then "type/id" */
};

void gs_ordering_open(struct gs_ordering *ordering, void (*ready)(struct gs_ordering_member *member)) {
    *ordering = (struct gs_ordering){.ready = ready};
    randombytes_buf(ordering->table.secret, sizeof ordering->table.secret);
}

void gs_ordering_close(struct gs_ordering *ordering) {
    GS_ASSERT(ordering->table.count == 0);
    gs_table_close(&ordering->table);
    gs_recycler_close(&ordering->recycler);
}

static bool is_single_write(const struct gs_ordering_member *member) {
    return member->is_write && member->place_count == 1;
}

static bool may_proceed(const struct gs_ordering_member *member) {
    if (!is_single_write(member) || member->reads_first || member->returns >= RETURNS_MAX) {
        return member->blocked == 0;
    }
    const struct gs_ordering_place *previous = member->places[0].previous;
    return previous == NULL || previous->member->submitted;
}

static void check(struct gs_ordering *ordering, struct gs_ordering_member *member) {
    if (!member->released && may_proceed(member)) {
        member->released = true;
        ordering->ready(member);
    }
}

/* Returns the existing queue or a new one. */
static struct gs_ordering_queue *find_queue(struct gs_ordering *ordering, const void *connection,
                                            const struct gs_read_key *name) {
    const struct gs_slice type = name->aggregate_type;
    const struct gs_slice id = name->aggregate_id;
    const uintptr_t address = (uintptr_t)connection;
    const size_t length = sizeof address + type.length + 1 + id.length;
    struct gs_table_entry *existing = NULL;
    struct gs_ordering_queue *queue = gs_memory_alloc(gs_recycler_memory(&ordering->recycler), sizeof *queue + length);
    *queue = (struct gs_ordering_queue){.entry.key = {.bytes = (const uint8_t *)queue->key, .length = length}};
    memcpy(queue->key, &address, sizeof address);
    memcpy(queue->key + sizeof address, type.bytes, type.length);
    queue->key[sizeof address + type.length] = '/';
    memcpy(queue->key + length - id.length, id.bytes, id.length);
    gs_table_insert_new(&ordering->table, &queue->entry, &existing);
    if (existing != NULL) {
        gs_memory_free(&ordering->recycler.memory, queue, sizeof *queue + length);
        return (struct gs_ordering_queue *)existing;
    }
    return queue;
}

struct gs_read_key gs_ordering_queue_name(const struct gs_ordering_queue *queue) {
    const uint8_t *type = queue->key + sizeof(uintptr_t);
    const size_t length = queue->entry.key.length - sizeof(uintptr_t);
    const size_t slash = (size_t)((const uint8_t *)memchr(type, '/', length) - type);
    return (struct gs_read_key){.aggregate_type = gs_slice_make(type, slash),
                                .aggregate_id = gs_slice_make(type + slash + 1, length - slash - 1)};
}

void gs_ordering_join(struct gs_ordering *ordering, const void *connection, struct gs_ordering_member *member,
                      const struct gs_read_key *names, uint32_t count) {
    member->number = ++ordering->joined;
    member->places = count > 1 ? calloc(count, sizeof *member->places) : &member->only;
    for (uint32_t i = 0; i < count; i++) {
        struct gs_ordering_queue *queue = find_queue(ordering, connection, &names[i]);
        if (queue->last != NULL && queue->last->member == member) {
            continue;
        }
        struct gs_ordering_place *place = &member->places[member->place_count++];
        *place = (struct gs_ordering_place){.queue = queue, .previous = queue->last, .member = member};
        member->blocked += queue->last != NULL ? 1 : 0;
        *(queue->last != NULL ? &queue->last->next : &queue->first) = place;
        queue->last = place;
    }
    check(ordering, member);
}

void gs_ordering_leave(struct gs_ordering *ordering, struct gs_ordering_member *member) {
    for (uint32_t i = 0; i < member->place_count; i++) {
        const struct gs_ordering_place *place = &member->places[i];
        struct gs_ordering_queue *queue = place->queue;
        *(place->previous != NULL ? &place->previous->next : &queue->first) = place->next;
        *(place->next != NULL ? &place->next->previous : &queue->last) = place->previous;
        if (place->next != NULL) {
            place->next->member->blocked -= place->previous == NULL ? 1 : 0;
            check(ordering, place->next->member);
        } else if (queue->first == NULL) {
            gs_table_remove(&ordering->table, &queue->entry);
            gs_memory_free(&ordering->recycler.memory, queue, sizeof *queue + queue->entry.key.length);
        }
    }
    if (member->places != &member->only) {
        free(member->places);
    }
}

struct gs_write_order gs_ordering_submit(struct gs_ordering *ordering, struct gs_ordering_member *member) {
    if (!is_single_write(member)) {
        return (struct gs_write_order){0};
    }
    const struct gs_ordering_place *place = &member->places[0];
    member->submitted = true;
    if (place->next != NULL) {
        check(ordering, place->next->member);
    }
    return (struct gs_write_order){.applied = &place->queue->applied,
                                   .after = place->previous != NULL ? place->previous->member->number : 0,
                                   .number = member->number};
}

void gs_ordering_return(struct gs_ordering *ordering, struct gs_ordering_member *member) {
    member->released = member->submitted = false;
    member->returns++;
    if (member->blocked == 0) { /* otherwise the next change of the request before it triggers the check */
        check(ordering, member);
    }
}
