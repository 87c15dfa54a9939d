#include "node/cli/sync_show.h"

#include "node/base/system/terminal.h"
#include "node/cli/show.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { BAR = 20, STEP_PERCENT = 10, DIGEST_SHOWN = 16 };

static uint64_t count_lacking(struct gs_slice peer) {
    const struct gs_slice lacking = gs_map_get(peer, "lacking");
    return gs_show_number(lacking, "here") + gs_show_number(lacking, "there");
}

/* Describes the events that a running job still waits for. The text is empty if there are none. */
static void describe_backlog(struct gs_slice peer, char *ret_text, size_t size) {
    const uint64_t events = count_lacking(peer);
    ret_text[0] = '\0';
    if (events > 0) {
        snprintf(ret_text, size, "  %" PRIu64 " left", events);
    }
}

static void draw_peer(struct gs_slice peer, uint64_t percent) {
    char region[72], stage[40], bar[BAR + 1], backlog[32];
    describe_backlog(peer, backlog, sizeof backlog);
    gs_show_text(peer, "region", region, sizeof region);
    gs_show_text(peer, "stage", stage, sizeof stage);
    for (uint64_t i = 0; i < BAR; i++) {
        bar[i] = i * 100 < percent * BAR ? '#' : '.';
    }
    bar[BAR] = '\0';
    /* Wrapping is turned off, because the next drawing moves up by one row for each peer. */
    gs_print_to(stderr,
                "\r\033[K\033[?7l%-16s [%s] %3" PRIu64 "%%  %s%s  %" PRIu64 " events in, %" PRIu64 " out  %" PRIu64
                " B/s\033[?7h\n",
                region, bar, percent, stage, backlog, gs_show_number(peer, "eventsReceived"),
                gs_show_number(peer, "eventsSent"), gs_show_number(peer, "bytesPerSecond"));
}

static void say_peer(struct gs_slice peer, uint64_t percent) {
    char region[72], stage[40], backlog[32];
    describe_backlog(peer, backlog, sizeof backlog);
    gs_show_text(peer, "region", region, sizeof region);
    gs_show_text(peer, "stage", stage, sizeof stage);
    gs_print_to(stderr, "%s: %3" PRIu64 "%%  %s%s\n", region, percent, stage, backlog);
}

void gs_sync_show_progress(struct gs_sync_show *show, struct gs_slice sync) {
    struct gs_items peers = gs_show_items(sync, "peers");
    uint32_t count = show->json ? 0 : peers.left;
    bool terminal = isatty(STDERR_FILENO) == 1;
    if (terminal && show->lines > 0) {
        gs_print_to(stderr, "\033[%uA", show->lines);
    }
    count = count < GS_SYNC_SHOW_PEERS_MAX ? count : GS_SYNC_SHOW_PEERS_MAX;
    for (uint32_t i = 0; i < count && gs_items_next(&peers); i++) {
        struct gs_slice peer = peers.value;
        uint64_t percent = gs_show_number(peer, "percent");
        if (terminal) {
            draw_peer(peer, percent);
        } else if (percent >= show->percents[i] + STEP_PERCENT || (percent == 100 && show->percents[i] < 100)) {
            say_peer(peer, percent);
            show->percents[i] = (uint32_t)percent;
        }
    }
    show->lines = terminal ? count : 0;
}

static void print_fields(struct gs_slice difference) {
    for (struct gs_items field = gs_show_items(difference, "fields"); gs_items_next(&field);) {
        char path[520];
        gs_show_text(field.value, "path", path, sizeof path);
        gs_print("      %s  local ", path[0] != '\0' ? path : "(history)");
        gs_show_print_json(field.value, "local", "  remote ");
        gs_show_print_json(field.value, "remote", "\n");
    }
}

static void print_differences(struct gs_slice peer) {
    for (struct gs_items each = gs_show_items(peer, "differences"); gs_items_next(&each);) {
        struct gs_slice difference = each.value;
        char type[136], id[136], fault[16];
        gs_show_text(difference, "aggregateType", type, sizeof type);
        gs_show_text(difference, "aggregateId", id, sizeof id);
        gs_show_text(difference, "fault", fault, sizeof fault);
        gs_print("    %s/%s  at fault: %s%s\n", type, id, fault,
                 gs_show_flag(difference, "repaired") ? ", repaired" : "");
        print_fields(difference);
    }
}

/* True if missing events are the only reason why the peer has not converged. */
static bool only_lacks_events(struct gs_slice peer) {
    return count_lacking(peer) > 0 &&
           gs_show_number(peer, "aggregatesDiffering") <= gs_show_number(peer, "aggregatesRepaired");
}

static void print_peer(struct gs_slice peer) {
    char region[72], ours[72], theirs[72], error[200];
    gs_show_text(peer, "region", region, sizeof region);
    gs_show_text(peer, "localDigest", ours, sizeof ours);
    gs_show_text(peer, "remoteDigest", theirs, sizeof theirs);
    gs_show_text(peer, "error", error, sizeof error);
    struct gs_slice lacking = gs_map_get(peer, "lacking");
    uint64_t here = gs_show_number(lacking, "here");
    uint64_t there = gs_show_number(lacking, "there");
    char verdict[240];
    if (error[0] != '\0' || gs_show_flag(peer, "converged") || !only_lacks_events(peer)) {
        snprintf(verdict, sizeof verdict, "%s",
                 error[0] != '\0'                  ? error
                 : gs_show_flag(peer, "converged") ? "equal"
                                                   : "DIFFERENT");
    } else {
        snprintf(verdict, sizeof verdict, "LACKING: %" PRIu64 " events missing locally, %" PRIu64 " on the peer", here,
                 there);
    }
    gs_print("%-16s %-*.*s  %-*.*s  %8" PRIu64 "  %8" PRIu64 "  %s\n", region, DIGEST_SHOWN, DIGEST_SHOWN,
             ours[0] != '\0' ? ours : "-", DIGEST_SHOWN, DIGEST_SHOWN, theirs[0] != '\0' ? theirs : "-",
             gs_show_number(peer, "aggregatesDiffering"), gs_show_number(peer, "aggregatesRepaired"), verdict);
    print_differences(peer);
}

static void print_plan(struct gs_slice peer) {
    struct gs_slice plan = gs_map_get(peer, "plan");
    char region[72], method[16], error[200];
    gs_show_text(peer, "region", region, sizeof region);
    gs_show_text(peer, "error", error, sizeof error);
    gs_show_text(plan, "method", method, sizeof method);
    gs_print("%-16s by %s: %" PRIu64 " events to receive, %" PRIu64 " to send, about %" PRIu64 " bytes%s%s\n", region,
             method, gs_show_number(plan, "eventsToReceive"), gs_show_number(plan, "eventsToSend"),
             gs_show_number(plan, "bytes"), error[0] != '\0' ? "  " : "", error);
}

int gs_sync_show_result(const struct gs_sync_show *show, struct gs_slice sync) {
    bool plan = gs_show_flag(sync, "dryRun");
    bool converged = gs_show_flag(sync, "converged");
    bool completed = gs_slice_is(gs_map_text(sync, "status"), "completed");
    int result = completed && (converged || plan) ? 0 : 1;
    if (show->json) {
        gs_show_print_value(sync, "\n");
        return result;
    }
    if (!plan) {
        gs_print("%-16s %-*s  %-*s  %8s  %8s\n", "region", DIGEST_SHOWN, "local digest", DIGEST_SHOWN, "remote digest",
                 "differ", "repaired");
    }
    bool lacking = false;
    for (struct gs_items each = gs_show_items(sync, "peers"); gs_items_next(&each);) {
        struct gs_slice peer = each.value;
        lacking = lacking || only_lacks_events(peer);
        if (plan) {
            print_plan(peer);
        } else {
            print_peer(peer);
        }
    }
    uint64_t healed = gs_show_number(gs_map_get(sync, "log"), "healed");
    if (healed > 0) {
        gs_print("%" PRIu64 " damaged records of this region's log were repaired\n", healed);
    }
    char error[200];
    gs_show_text(sync, "error", error, sizeof error);
    if (error[0] != '\0') {
        gs_print("%s\n", error);
    }
    if (!plan) {
        gs_print("%s\n", result == 0 ? "CONVERGED: the states are identical, and all compared regions have every event "
                                       "that existed when the sync started"
                         : completed && lacking
                             ? "NOT CONVERGED: some regions are missing events that existed when the sync started"
                         : completed
                             ? "NOT CONVERGED: the digests differ"
                             : "the sync did not complete: convergence is not verified for the regions that failed");
    }
    return result;
}
