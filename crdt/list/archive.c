/* Moves deleted elements out of a list's tree into its archive, and back.
 *
 * A deleted span stays in the tree only if it decides the order of the elements that are alive, or of a later child of
 * one of them. That leaves at most four deleted spans for each one that is alive. A span whose parent is archived hangs
 * on its nearest remaining ancestor, on the same side, and keeps its true anchor as a *shortcut*.
 *
 * The archive is a sequence of runs in MessagePack. Each has its author and flags, the distance of its seq from that of
 * the previous run, its index and its length. Its anchor follows, as an author, a distance and an index. */
#include "crdt/encoding/number.h"
#include "crdt/list/impl.h"

#include <globalstate/codec.h>

#include <stdlib.h>

enum {
    SPANS_MIN = 24,       /* fewer are not worth a new tree */
    BYTES_A_SPAN = 512,   /* copying this many bytes of values costs about as much as one span */
    FINDING_BYTES = 44,   /* about: what the index and the sequence take for a span */
    SEQUENCE_BYTES = 300, /* about: the smallest sequence */
    AUTHOR_BYTES = 128,   /* about: an author and the smallest index */
    SIDE_SHIFT = 1,
    SIDE_MASK = 3,
    AUTHOR_SHIFT = 3
};

/* What packing does with one span. */
struct plan {
    uint32_t number; /* in the new tree, or GS_SPAN_NONE if it is archived */
    uint8_t ways;    /* its children that are pinned or have pinned descendants, at most 2 */
    bool is_pinned;  /* it is alive, or a failed change could take it back */
    bool is_needed;  /* it is pinned or has a pinned descendant */
};

static void plan_pinned(const struct gs_list *list, const struct gs_context *seen, struct plan *plans) {
    for (uint32_t i = 0; i < list->span_count; i++) {
        const struct gs_span *span = &list->spans[i];
        if ((span->flags & GS_SPAN_FREE) != 0) {
            continue;
        }
        const struct gs_interval range = {.first = span->first, .last = gs_span_point(span, span->length - 1)};
        plans[i].is_pinned =
            gs_span_is_alive(span) ||
            (seen != NULL && !gs_context_contains_range(seen, &list->authors[span->author].origin, range));
        for (uint32_t at = i; plans[i].is_pinned && at != GS_SPAN_NONE && !plans[at].is_needed;) {
            plans[at].is_needed = true;
            at = list->spans[at].parent;
            if (at != GS_SPAN_NONE && plans[at].ways < 2) {
                plans[at].ways++;
            }
        }
    }
}

static bool is_junction(const struct plan *plans, uint32_t span) {
    return span == GS_SPAN_NONE || plans[span].is_pinned || plans[span].ways > 1;
}

/* Numbers the spans that stay, and returns how many they are. Returns all if a span waits for its parent. */
static uint32_t plan_numbers(const struct gs_list *list, struct plan *plans) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < list->span_count; i++) {
        if ((list->spans[i].flags & (GS_SPAN_FREE | GS_SPAN_ATTACHED)) == 0) {
            return list->live;
        }
        const bool stays = plans[i].is_needed && (is_junction(plans, i) || is_junction(plans, list->spans[i].parent));
        plans[i].number = stays ? count++ : GS_SPAN_NONE;
    }
    return count;
}

/* Returns an empty list that numbers its authors as `list` does, or NULL. */
static struct gs_list *new_like(const struct gs_list *list, struct gs_memory *memory) {
    struct gs_list *made = gs_list_new(memory);
    struct gs_list_author *authors =
        made != NULL ? gs_memory_alloc(memory, list->author_count * sizeof *authors) : NULL;
    if (authors == NULL) {
        gs_list_free(made, memory);
        return NULL;
    }
    for (uint32_t i = 0; i < list->author_count; i++) {
        authors[i] = list->authors[i];
        authors[i].index = (struct gs_point_index){0};
    }
    made->authors = authors;
    made->author_count = made->author_capacity = list->author_count;
    return made;
}

static int allocate_tree(struct gs_list *made, struct gs_memory *memory, const struct gs_list *list, uint32_t count) {
    const uint32_t bytes = list->byte_count - list->garbage + 1;
    made->spans = gs_memory_alloc(memory, (count + 1) * sizeof *made->spans);
    made->span_capacity = made->spans != NULL ? count + 1 : 0;
    made->bytes = gs_memory_alloc(memory, bytes);
    made->byte_capacity = made->bytes != NULL ? bytes : 0;
    made->span_count = made->live = count;
    return made->spans != NULL && made->bytes != NULL ? 0 : GS_ENOMEM;
}

/* Copies one span that stays, without its links. 0 or GS_ENOMEM. */
static int copy_span(struct gs_list *made, struct gs_memory *memory, const struct gs_list *list,
                     const struct plan *plans, uint32_t number) {
    const struct gs_span *span = &list->spans[number];
    const struct gs_span *top = span;
    while (top->parent != GS_SPAN_NONE && plans[top->parent].number == GS_SPAN_NONE) {
        top = &list->spans[top->parent];
    }
    struct gs_span *copy = &made->spans[plans[number].number];
    *copy = *span;
    copy->parent = top->parent != GS_SPAN_NONE ? plans[top->parent].number : GS_SPAN_NONE;
    copy->flags = (span->flags & ~(uint32_t)GS_SPAN_BEFORE) | (top->flags & GS_SPAN_BEFORE);
    copy->left = copy->right = GS_SPAN_NONE;
    copy->offset = made->byte_count;
    if (gs_span_is_alive(span)) {
        memcpy(made->bytes + made->byte_count, list->bytes + span->offset, (size_t)span->length * span->width);
        made->byte_count += span->length * span->width;
    }
    struct gs_list_archive *archive = &made->archive;
    if (top != span || span->shortcut > 0) {
        if (gs_array_grow(memory, &archive->anchors, archive->anchor_count, &archive->anchor_capacity, 1,
                          sizeof *archive->anchors) != 0) {
            return GS_ENOMEM;
        }
        archive->anchors[archive->anchor_count] = gs_span_anchor(list, span);
        copy->shortcut = ++archive->anchor_count;
    }
    return 0;
}

/* Copies the spans that stay, in the order of the list. 0 or GS_ENOMEM. */
static int copy_spans(struct gs_list *made, struct gs_memory *memory, const struct gs_list *list,
                      const struct plan *plans) {
    uint32_t before = GS_SPAN_NONE;
    for (uint32_t i = GS_SPAN_NONE; (i = gs_sequence_next(&list->sequence, i)) != GS_SPAN_NONE;) {
        const struct gs_span *span = &list->spans[i];
        if (plans[i].number == GS_SPAN_NONE) {
            continue;
        }
        if (copy_span(made, memory, list, plans, i) != 0 ||
            gs_sequence_reserve(&made->sequence, memory, made->span_count, 1) != 0) {
            return GS_ENOMEM;
        }
        gs_sequence_insert_after(&made->sequence, before, plans[i].number, gs_span_is_alive(span) ? span->length : 0);
        before = plans[i].number;
    }
    return 0;
}

static void write_run(const struct gs_list *list, const struct gs_span *span, uint64_t *seq, struct gs_buffer *out) {
    const struct gs_list_anchor anchor = gs_span_anchor(list, span);
    gs_write_uint(out, (uint64_t)span->author << AUTHOR_SHIFT | (uint64_t)anchor.side << SIDE_SHIFT |
                           (span->length > 1 && (span->flags & GS_SPAN_BY_EVENT) != 0));
    gs_write_int(out, (int64_t)(span->first.seq - *seq));
    gs_write_uint(out, span->first.index);
    gs_write_uint(out, span->length);
    if (anchor.side != GS_LIST_START) {
        gs_write_uint(out, gs_list_author_find(list, &anchor.dot.origin));
        gs_write_int(out, (int64_t)(span->first.seq - anchor.dot.at.seq));
        gs_write_uint(out, anchor.dot.at.index);
    }
    *seq = span->first.seq;
}

static struct gs_span read_run(const struct gs_list *list, struct gs_reader *reader, uint64_t *seq,
                               struct gs_list_anchor *ret_anchor) {
    const uint64_t head = gs_read_uint(reader);
    struct gs_span span = {.author = (uint32_t)(head >> AUTHOR_SHIFT),
                           .flags = GS_SPAN_DELETED | ((head & 1) != 0 ? GS_SPAN_BY_EVENT : 0U)};
    *ret_anchor = (struct gs_list_anchor){.side = (enum gs_list_side)(head >> SIDE_SHIFT & SIDE_MASK)};
    *seq += (uint64_t)gs_read_int(reader);
    span.first = (gs_point){.seq = *seq, .index = (uint32_t)gs_read_uint(reader)};
    span.length = (uint32_t)gs_read_uint(reader);
    if (ret_anchor->side != GS_LIST_START) {
        ret_anchor->dot.origin = list->authors[gs_read_uint(reader)].origin;
        ret_anchor->dot.at.seq = *seq - (uint64_t)gs_read_int(reader);
        ret_anchor->dot.at.index = (uint32_t)gs_read_uint(reader);
    }
    return span;
}

/* Links and indexes the copied spans, and appends the others to `runs`. In the order of dots, no link needs a search.
 */
static int link_spans(struct gs_list *made, struct gs_memory *memory, const struct gs_list *list,
                      const struct plan *plans, struct gs_buffer *runs) {
    made->archive.last_seq = list->archive.last_seq;
    for (uint32_t i = GS_SPAN_NONE; (i = gs_list_next_by_dot(list, i)) != GS_SPAN_NONE;) {
        const struct gs_span *span = &list->spans[i];
        if (plans[i].number == GS_SPAN_NONE) {
            uint64_t *newest = &made->authors[span->author].archived_seq;
            const uint64_t seq = gs_span_point(span, span->length - 1).seq;
            *newest = seq > *newest ? seq : *newest;
            write_run(list, span, &made->archive.last_seq, runs);
        } else if (gs_point_index_insert(&made->authors[span->author].index, memory, span->first, plans[i].number) !=
                   0) {
            return GS_ENOMEM;
        } else {
            (void)gs_list_link(made, plans[i].number);
        }
    }
    return runs->failed;
}

/* Gives `list` the contents of `made`, and frees its former contents. */
static void replace(struct gs_list *list, struct gs_memory *memory, struct gs_list *made) {
    const struct gs_list before = *list;
    *list = *made;
    *made = before;
    gs_list_free(made, memory);
}

static void rebuild(struct gs_list *list, struct gs_memory *memory, const struct plan *plans, uint32_t count) {
    struct gs_list_archive *old = &list->archive;
    struct gs_buffer runs = {.memory = memory};
    struct gs_list *made = new_like(list, memory);
    const bool is_built = made != NULL && allocate_tree(made, memory, list, count) == 0 &&
                          copy_spans(made, memory, list, plans) == 0 &&
                          link_spans(made, memory, list, plans, &runs) == 0;
    uint8_t *bytes = is_built ? gs_memory_resize(memory, old->bytes, old->length, old->length + runs.length) : NULL;
    if (bytes != NULL && runs.bytes != NULL) {
        memcpy(bytes + old->length, runs.bytes, runs.length);
        made->archive.bytes = bytes;
        made->archive.length = old->length + runs.length;
        made->archive.count = old->count + list->live - count;
        old->bytes = NULL;
        replace(list, memory, made);
    } else {
        gs_list_free(made, memory);
    }
    gs_buffer_close(&runs);
}

/* Packing and unpacking take linear time, so the tree must grow by a half before the next change packs it. */
static void postpone(struct gs_list *list) {
    list->archive.due = list->live + (list->live / 2) + (2 * SPANS_MIN);
}

void gs_list_pack(struct gs_list *list, struct gs_memory *memory, const struct gs_context *seen,
                  enum gs_list_when when) {
    const uint32_t least =
        when == GS_LIST_ALWAYS ? 1 : SPANS_MIN + (list->live / 4) + (list->byte_count / BYTES_A_SPAN);
    if (list->live < least || list->archive.is_borrowed ||
        (when == GS_LIST_IF_GROWN && list->live < list->archive.due)) {
        return;
    }
    const size_t size = list->span_count * sizeof(struct plan);
    struct plan *plans = gs_memory_zalloc(memory, size);
    if (plans == NULL) {
        return;
    }
    plan_pinned(list, seen, plans);
    const uint32_t count = plan_numbers(list, plans);
    if (list->live - count >= least) {
        rebuild(list, memory, plans, count);
    }
    postpone(list);
    gs_memory_free(memory, plans, size);
}

/* In a flat list, `next` is the rank of the author. */
static int compare_spans(const void *a, const void *b) {
    const struct gs_span *left = a;
    const struct gs_span *right = b;
    if (left->next != right->next) {
        return left->next < right->next ? -1 : 1;
    }
    return gs_point_compare(left->first, right->first);
}

static void add_flat(struct gs_list *flat, struct gs_span span, struct gs_list_anchor anchor) {
    for (span.next = 0; flat->authors[span.next].ranked != span.author;) {
        span.next++;
    }
    flat->archive.anchors[flat->span_count] = anchor;
    span.shortcut = flat->span_count + 1;
    flat->spans[flat->span_count++] = span;
}

void gs_list_close_flat(struct gs_list *flat, struct gs_memory *memory) {
    gs_memory_free(memory, flat->spans, flat->span_capacity * sizeof *flat->spans);
    gs_memory_free(memory, flat->archive.anchors, flat->span_capacity * sizeof *flat->archive.anchors);
}

int gs_list_flatten(const struct gs_list *list, struct gs_memory *memory, struct gs_list *ret_flat) {
    struct gs_list flat = {.span_capacity = list->archive.count + list->live,
                           .authors = list->authors,
                           .author_count = list->author_count,
                           .bytes = list->bytes,
                           .is_flat = true};
    flat.spans = gs_memory_alloc(memory, flat.span_capacity * sizeof *flat.spans);
    flat.archive.anchors = gs_memory_alloc(memory, flat.span_capacity * sizeof *flat.archive.anchors);
    if (flat.spans == NULL || flat.archive.anchors == NULL) {
        gs_list_close_flat(&flat, memory);
        return GS_ENOMEM;
    }
    uint64_t seq = 0;
    struct gs_reader reader = gs_value_open(gs_slice_make(list->archive.bytes, list->archive.length));
    for (uint32_t i = 0; i < list->archive.count; i++) {
        struct gs_list_anchor anchor;
        const struct gs_span span = read_run(list, &reader, &seq, &anchor);
        add_flat(&flat, span, anchor);
    }
    for (uint32_t i = 0; i < list->span_count; i++) {
        if ((list->spans[i].flags & GS_SPAN_FREE) == 0) {
            add_flat(&flat, list->spans[i], gs_span_anchor(list, &list->spans[i]));
        }
    }
    qsort(flat.spans, flat.span_count, sizeof *flat.spans, compare_spans);
    *ret_flat = flat;
    return 0;
}

/* Inserts the spans in the order of their dots, in which siblings need no search. */
struct gs_list *gs_list_unpacked(const struct gs_list *list, struct gs_memory *memory) {
    struct gs_list flat = {0};
    struct gs_list *made = gs_list_flatten(list, memory, &flat) == 0 ? gs_list_new(memory) : NULL;
    for (uint32_t i = 0; made != NULL && i < flat.span_count; i++) {
        const struct gs_list_run run = gs_span_run(&flat, i);
        if (gs_list_insert(made, memory, &run, NULL) != 0) {
            gs_list_free(made, memory);
            made = NULL;
        }
    }
    gs_list_close_flat(&flat, memory);
    return made;
}

int gs_list_unpack(struct gs_list *list, struct gs_memory *memory) {
    struct gs_list *made = gs_list_is_packed(list) ? gs_list_unpacked(list, memory) : NULL;
    if (made != NULL) {
        replace(list, memory, made);
        postpone(list);
    }
    return gs_list_is_packed(list) ? GS_ENOMEM : 0;
}

static bool is_shortcut(const struct gs_list *list, uint32_t span) {
    return span != GS_SPAN_NONE && list->spans[span].shortcut > 0;
}

bool gs_list_needs_archive(const struct gs_list *list, const struct gs_list_run *run) {
    const struct gs_list_anchor *anchor = &run->anchor;
    const uint32_t author = gs_list_author_find(list, &run->first.origin);
    uint32_t offset = 0;
    if (author != GS_SPAN_NONE && run->first.at.seq <= list->authors[author].archived_seq) {
        return true;
    }
    if (anchor->side == GS_LIST_START) {
        return false;
    }
    const uint32_t span = gs_list_locate(list, &anchor->dot, &offset);
    return span == GS_SPAN_NONE || is_shortcut(list, list->spans[span].left) ||
           is_shortcut(list, list->spans[span].right);
}

int gs_list_archive_copy(struct gs_list_archive *to, struct gs_memory *memory, const struct gs_list_archive *from,
                         bool borrows) {
    *to = *from;
    to->is_borrowed = borrows;
    if (borrows || from->count == 0) {
        return 0;
    }
    to->anchor_capacity = from->anchor_count + 1;
    to->anchors = gs_memory_alloc(memory, to->anchor_capacity * sizeof *to->anchors);
    to->bytes = gs_memory_alloc(memory, to->length);
    if (to->anchors == NULL || to->bytes == NULL) {
        return GS_ENOMEM;
    }
    memcpy(to->bytes, from->bytes, to->length);
    for (uint32_t i = 0; i < to->anchor_count; i++) {
        to->anchors[i] = from->anchors[i];
    }
    return 0;
}

void gs_list_archive_close(struct gs_list_archive *archive, struct gs_memory *memory) {
    if (!archive->is_borrowed) {
        gs_memory_free(memory, archive->bytes, archive->length);
        gs_memory_free(memory, archive->anchors, archive->anchor_capacity * sizeof *archive->anchors);
    }
}

/* Each span beyond the number of elements is certainly not alive. */
size_t gs_list_tombstone_bytes(const struct gs_list *list) {
    if (list == NULL) {
        return 0;
    }
    const uint32_t alive = gs_list_alive(list);
    const size_t spans = list->span_capacity > alive ? list->span_capacity - alive : 0;
    return list->archive.length + (spans * (sizeof *list->spans + FINDING_BYTES));
}

size_t gs_list_fixed_bytes(const struct gs_list *list) {
    return list != NULL
               ? sizeof *list + list->byte_capacity + SEQUENCE_BYTES + ((size_t)list->author_capacity * AUTHOR_BYTES)
               : 0;
}
