#include "node/history/verify_notes.h"

#include "node/store/engine.h"
#include "node/store/note_place.h"

#include <stdio.h>
#include <string.h>

int gs_verify_notes(const char *url, struct gs_verify_report *report) {
    const struct gs_store_engine *engine = gs_store_engine_of(url, NULL);
    struct gs_note_row row = {0};
    char from[GS_NOTES_NAME_MAX + 2] = "";
    int error = engine != NULL && engine->look_note != NULL ? 0 : GS_ENOTFOUND;
    while (error == 0) {
        error = engine->look_note(gs_store_location(engine, url), from, "", &row, NULL);
        error = error == 0 && strcmp(row.name, from) < 0 ? GS_ECORRUPT : error;
        if (error == GS_ECORRUPT || (error == 0 && !row.is_intact)) {
            report->findings++;
            gs_buffer_printf(&report->named, "%s%s is damaged; see \"Metadata is damaged\" in the runbook\n",
                             error == 0 ? "the note " : "the table ", error == 0 ? row.name : "notes");
        }
        (void)snprintf(from, sizeof from, "%s!", row.name); /* precedes every longer name */
    }
    gs_buffer_close(&row.bytes);
    return error == GS_ENOTFOUND || error == GS_ECORRUPT ? 0 : error;
}
