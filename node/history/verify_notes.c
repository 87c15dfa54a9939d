#include "node/history/verify_notes.h"

#include "node/store/note_place.h"

static int add_finding(struct gs_verify_report *report, const char *kind, const char *name) {
    report->findings++;
    gs_buffer_printf(&report->named, "the %s %s is damaged; see \"Metadata is damaged\" in the runbook\n", kind, name);
    return 0;
}

static int verify_row(void *report, const struct gs_note_row *row) {
    return row->is_intact ? 0 : add_finding(report, "note", row->name);
}

int gs_verify_notes(const char *url, struct gs_verify_report *report) {
    const int error = gs_note_walk_look(url, &(struct gs_note_walk){"", "", verify_row, report}, NULL);
    return error == GS_ECORRUPT ? add_finding(report, "table", "notes") : error;
}
