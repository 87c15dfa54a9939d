#include "node/backup/timeline.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

bool gs_timeline_valid(const char *name) {
    size_t length = strlen(name);
    return length >= 1 && length <= GS_TIMELINE_MAX && gs_notes_name_valid(name);
}

void gs_timeline_generate(char ret_name[GS_TIMELINE_MAX + 1]) {
    uint8_t bytes[8];
    randombytes_buf(bytes, sizeof bytes);
    (void)sodium_bin2hex(ret_name, GS_TIMELINE_MAX + 1, bytes, sizeof bytes);
}

int gs_timeline_read(const struct gs_note_place *notes, char ret_name[GS_TIMELINE_MAX + 1],
                     struct gs_problem *problem) {
    const char *place = notes->store != NULL ? "the store" : notes->directory;
    struct gs_buffer bytes = {0};
    int error = notes->store != NULL ? gs_note_rows_read(notes->store, GS_NOTE_TIMELINE, &bytes, problem)
                                     : gs_notes_read(notes->directory, GS_NOTE_TIMELINE, &bytes);
    ret_name[0] = '\0';
    if (error == 0 && bytes.length >= 1 && bytes.length <= GS_TIMELINE_MAX) {
        memcpy(ret_name, bytes.bytes, bytes.length);
        ret_name[bytes.length] = '\0';
    }
    if (error == 0 && (strlen(ret_name) != bytes.length || !gs_timeline_valid(ret_name))) {
        ret_name[0] = '\0';
        error = gs_problem_set(problem, GS_EFORMAT, NULL,
                               "the note " GS_NOTE_TIMELINE " in %s is damaged: it contains no timeline name", place);
    } else if (error != 0 && error != GS_ENOTFOUND && notes->store == NULL) {
        gs_problem_set(problem, error, NULL, "%s/" GS_NOTE_TIMELINE ".note: %s", place, gs_error_message(error));
    }
    gs_buffer_close(&bytes);
    return error == GS_ENOTFOUND ? 0 : error;
}

int gs_timeline_write(const struct gs_note_place *notes, const char *name, struct gs_problem *problem) {
    const struct gs_slice bytes = gs_slice_make(name, strlen(name));
    const int error = notes->store != NULL ? gs_note_place_put(notes, GS_NOTE_TIMELINE, bytes)
                                           : gs_notes_put(notes->directory, GS_NOTE_TIMELINE, bytes);
    return error == 0 ? 0
                      : gs_problem_set(problem, error, NULL, "cannot store the timeline: %s", gs_error_message(error));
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
