#include "node/cli/salvage_rejected.h"

#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/history/verify.h"
#include "node/runtime/recovery/cut_log.h"

#include <inttypes.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

bool gs_rejected_parse(const char *text, struct gs_head *ret_first) {
    struct gs_head first = {0};
    const char *end = NULL;
    size_t length = 0;
    if (sodium_hex2bin(first.origin.bytes, GS_ORIGIN_SIZE, text, strlen(text), NULL, &length, &end) != 0 ||
        length != GS_ORIGIN_SIZE || *end != ':' || end[1 + strspn(end + 1, "0123456789")] != '\0') {
        return false;
    }
    first.seq = strtoull(end + 1, NULL, 10);
    if (first.seq > 0) {
        *ret_first = first;
    }
    return first.seq > 0;
}

static bool has_standbys(struct gs_store *store) {
    struct gs_store_witness witness;
    bool is_shared = false;
    return store->methods->read_witness != NULL && store->methods->read_witness(store, &is_shared, &witness) == 0 &&
           is_shared;
}

static int print_result(const struct gs_cut_report *report, bool is_truncated, bool yes) {
    gs_print("%" PRIu64 " batches are affected; the first is record %" PRIu64 ".\n", report->ours, report->first);
    if (!yes) {
        gs_print("Nothing was changed. If no other region has applied the first batch, copy the store and run this "
                 "command with --yes.\n");
    } else {
        gs_print("Done: the node will start as a new incarnation, and write their events again.\n");
    }
    if (is_truncated) {
        gs_print("The log is truncated, so the node will load its states from another region.\n");
    }
    return yes ? 0 : 1;
}

int gs_salvage_rejected(struct gs_store *store, const char *data_dir, const struct gs_trust *trust,
                        const struct gs_head *first, bool yes) {
    char directory[PATH_MAX];
    struct gs_note_place notes = {.store = store, .directory = directory};
    struct gs_cut_report report = {0};
    const bool is_truncated = store->log_base.position > 0;
    if (is_truncated && trust->count < 2) {
        return gs_cli_fail("salvage", "the log is truncated, and there is no other region to load a snapshot from");
    }
    const int length = snprintf(directory, sizeof directory, "%s/notes", data_dir);
    int error = length < 0 || (size_t)length >= sizeof directory ? GS_ETOOBIG : 0;
    if (error == 0 && !has_standbys(store) && access(directory, W_OK) != 0) { /* the incarnation must end */
        return gs_cli_fail("salvage", "%s is missing or not writable: --data-dir must be the node's GS_DATA_DIR",
                           directory);
    }
    error = error != 0 ? error : gs_withdraw_batches(store, yes ? &notes : NULL, trust, first, &report);
    if (error == GS_EUNTRUSTED) {
        return gs_cli_fail("salvage", GS_VERIFY_LACKS_KEY);
    }
    if (error == GS_EINVAL) {
        return gs_cli_fail("salvage", "another region has applied that batch, so its events must not be written again");
    }
    if (error == GS_EUNSUPPORTED) {
        return gs_cli_fail("salvage", "the history index is damaged: run globalstate verify --repair first");
    }
    if (error != 0) {
        return gs_cli_fail("salvage", "%s",
                           error == GS_ENOTFOUND ? "no batch of the log begins with that origin and sequence number"
                                                 : gs_error_message(error));
    }
    return print_result(&report, is_truncated, yes);
}
