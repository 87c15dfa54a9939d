#include "node/store/note_list.h"

#include "node/base/assertion.h"

#include <stdlib.h>
#include <string.h>

static void free_change(struct gs_note_change *change) {
    if (change != NULL) {
        gs_buffer_close(&change->bytes);
        free(change);
    }
}

static void insert(struct gs_note_list *list, struct gs_note_change *change) {
    struct gs_note_change **place = &list->first;
    while (*place != NULL && strcmp((*place)->name, change->name) != 0) {
        place = &(*place)->next;
    }
    change->next = *place != NULL ? (*place)->next : NULL;
    free_change(*place);
    *place = change;
}

int gs_note_list_put(struct gs_note_list *list, const char *name, struct gs_slice bytes) {
    if (!gs_notes_name_valid(name) || bytes.length > GS_NOTE_LIST_BYTES_MAX) {
        return GS_EINVAL;
    }
    struct gs_note_change *change = calloc(1, sizeof *change);
    memcpy(change->name, name, strlen(name) + 1);
    gs_buffer_append(&change->bytes, bytes.bytes, bytes.length);
    insert(list, change);
    return 0;
}

void gs_note_list_move(struct gs_note_list *list, struct gs_note_list *later) {
    if (list->first == NULL) {
        list->first = later->first;
        later->first = NULL;
    }
    while (later->first != NULL) {
        struct gs_note_change *change = later->first;
        later->first = change->next;
        insert(list, change);
    }
}

void gs_note_list_pop(struct gs_note_list *list) {
    struct gs_note_change *change = list->first;
    GS_ASSERT(change != NULL);
    list->first = change->next;
    free_change(change);
}

void gs_note_list_close(struct gs_note_list *list) {
    while (list->first != NULL) {
        gs_note_list_pop(list);
    }
}
