#include "node/backup/timeline.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

static const char note[] = "timeline";

bool gs_timeline_valid(const char *name) {
    size_t length = strlen(name);
    return length >= 1 && length <= GS_TIMELINE_MAX && gs_notes_name_valid(name);
}

void gs_timeline_generate(char ret_name[GS_TIMELINE_MAX + 1]) {
    uint8_t bytes[8];
    randombytes_buf(bytes, sizeof bytes);
    (void)sodium_bin2hex(ret_name, GS_TIMELINE_MAX + 1, bytes, sizeof bytes);
}

static int take(void *context, const char *name, struct gs_slice bytes) {
    char *timeline = context;
    if (strcmp(name, note) != 0) {
        return 0;
    }
    if (bytes.length < 1 || bytes.length > GS_TIMELINE_MAX) {
        return GS_EFORMAT;
    }
    memcpy(timeline, bytes.bytes, bytes.length);
    timeline[bytes.length] = '\0';
    return gs_timeline_valid(timeline) ? 0 : GS_EFORMAT;
}

static const char *name_place(const struct gs_note_place *notes) {
    return notes->shared != NULL ? "global_state.notes" : notes->directory;
}

int gs_timeline_read(const struct gs_note_place *notes, char ret_name[GS_TIMELINE_MAX + 1],
                     struct gs_problem *problem) {
    ret_name[0] = '\0';
    int error = gs_note_place_visit(notes, take, ret_name, problem);
    return error == GS_EFORMAT
               ? gs_problem_set(problem, error, NULL, "%s/%s.note is damaged: it contains no timeline name",
                                name_place(notes), note)
               : error;
}

int gs_timeline_write(const struct gs_note_place *notes, const char *name, struct gs_problem *problem) {
    int error = gs_note_place_put(notes, note, gs_slice_make(name, strlen(name)));
    return error == 0 ? 0
                      : gs_problem_set(problem, error, NULL, "%s/%s.note cannot be written", name_place(notes), note);
}

gs_cluster gs_timeline_cluster(const gs_cluster *cluster, const char *name) {
    static const char context[] = "globalstate/timeline/v1";
    gs_cluster id = *cluster;
    if (name[0] != '\0') {
        crypto_generichash_state hash;
        (void)crypto_generichash_init(&hash, NULL, 0, sizeof id.bytes);
        (void)crypto_generichash_update(&hash, (const uint8_t *)context, sizeof context);
        (void)crypto_generichash_update(&hash, cluster->bytes, sizeof cluster->bytes);
        (void)crypto_generichash_update(&hash, (const uint8_t *)name, strlen(name));
        (void)crypto_generichash_final(&hash, id.bytes, sizeof id.bytes);
    }
    return id;
}
