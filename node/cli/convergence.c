#include "node/cli/convergence.h"

#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/request.h"
#include "node/cli/show.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { POLL_MS = 100, ENTRIES_MAX = 1 << 16, ABBREVIATED = 4 };

/* Removes the incarnation suffix: "eu-west~1a2b" becomes "eu-west". */
static void strip_incarnation(const char *name, char *ret_region, size_t size) {
    snprintf(ret_region, size, "%.*s", (int)strcspn(name, "~"), name);
}

/* Resolves a name in a node's vectors to an origin id. The node names an unknown origin by a prefix of its id. */
static void read_id(const struct gs_region_view *region, const char *name, char *ret_id, size_t size) {
    const char *mark = strrchr(name, '~');
    gs_show_text(gs_region_member(region, "origins"), name, ret_id, size);
    if (ret_id[0] == '\0') {
        bool abbreviated = mark != NULL && strlen(mark + 1) == ABBREVIATED;
        snprintf(ret_id, size, "%s", abbreviated ? mark + 1 : name);
    }
}

static bool is_same(const char *a, const char *b) {
    size_t length = strlen(a) < strlen(b) ? strlen(a) : strlen(b);
    bool abbreviated = length == ABBREVIATED && strlen(a) != strlen(b) && strlen(a) + strlen(b) > 32;
    return abbreviated ? strncmp(a, b, length) == 0 : strcmp(a, b) == 0;
}

typedef void (*entry_fn)(void *context, const char *id, const char *name, uint64_t seq);

static void visit(const struct gs_region_view *region, struct gs_slice vector, entry_fn each, void *context) {
    struct gs_reader reader;
    gs_reader_init(&reader, vector.bytes, vector.length);
    uint32_t count = gs_value_kind(vector) == GS_KIND_MAP ? gs_read_map(&reader, ENTRIES_MAX) : 0;
    for (; reader.error == 0 && count > 0; count--) {
        char id[GS_ORIGIN_ID_SIZE], name[72];
        struct gs_slice key = gs_read_str(&reader, sizeof name - 1);
        uint64_t seq = gs_read_uint(&reader);
        if (reader.error == 0) {
            snprintf(name, sizeof name, "%.*s", (int)key.length, (const char *)key.bytes);
            read_id(region, name, id, sizeof id);
            each(context, id, name, seq);
        }
    }
}

static void raise_target(void *context, const char *id, const char *name, uint64_t seq) {
    struct gs_convergence *convergence = context;
    for (uint32_t i = 0; i < convergence->target_count; i++) {
        struct gs_convergence_target *entry = &convergence->target[i];
        if (is_same(entry->id, id)) {
            entry->seq = seq > entry->seq ? seq : entry->seq;
            if (strlen(id) > strlen(entry->id)) {
                snprintf(entry->id, sizeof entry->id, "%s", id);
                snprintf(entry->name, sizeof entry->name, "%s", name);
            }
            return;
        }
    }
    gs_array_grow(NULL, &convergence->target, convergence->target_count, &convergence->target_capacity, 16,
                  sizeof *convergence->target);
    struct gs_convergence_target *entry = &convergence->target[convergence->target_count++];
    entry->seq = seq;
    snprintf(entry->id, sizeof entry->id, "%s", id);
    snprintf(entry->name, sizeof entry->name, "%s", name);
}

static bool is_retired(const struct gs_region_view *region) {
    return region->error == 0 && gs_item_is_true(gs_region_member(region, "retired"));
}

static struct gs_items list_peers(const struct gs_region_view *region) {
    return gs_items_of(region != NULL ? gs_region_member(region, "peers") : (struct gs_slice){0});
}

static bool find_peer(const struct gs_region_view *region, const char *name, struct gs_slice *ret_peer) {
    for (struct gs_items peers = list_peers(region); gs_items_next(&peers);) {
        if (gs_slice_is(gs_map_text(peers.value, "region"), name)) {
            *ret_peer = peers.value;
            return true;
        }
    }
    return false;
}

/* Returns the region that reports for the unqueried or unreachable regions, or NULL if all relevant regions have
 * responded. */
static const struct gs_region_view *find_speaker(const struct gs_convergence *convergence) {
    const struct gs_region_view *first = NULL;
    bool all = true;
    for (uint32_t i = 0; i < convergence->count; i++) {
        const struct gs_region_view *region = &convergence->regions[i];
        first = first == NULL && region->error == 0 && !is_retired(region) ? region : first;
        all = all && region->error == 0;
    }
    return all && !convergence->peers_too ? NULL : first;
}

void gs_convergence_begin(struct gs_convergence *convergence, struct gs_region_view *regions, uint32_t count,
                          bool peers_too) {
    *convergence = (struct gs_convergence){.regions = regions, .count = count, .peers_too = peers_too};
    for (uint32_t i = 0; i < count; i++) {
        (void)gs_region_refresh(&regions[i]);
    }
    const struct gs_region_view *speaker = find_speaker(convergence);
    for (uint32_t i = 0; i < count; i++) {
        if (regions[i].error == 0 && !is_retired(&regions[i])) {
            visit(&regions[i], gs_region_member(&regions[i], "vector"), raise_target, convergence);
        }
    }
    for (struct gs_items peer = list_peers(speaker); gs_items_next(&peer);) {
        if (!gs_show_flag(peer.value, "retired")) {
            visit(speaker, gs_map_get(peer.value, "vector"), raise_target, convergence);
        }
    }
}

void gs_convergence_close(struct gs_convergence *convergence) {
    free(convergence->target);
    free(convergence->lacks);
    *convergence = (struct gs_convergence){0};
}

struct search {
    const char *id;
    uint64_t seq;
};

static void look_for(void *context, const char *id, const char *name, uint64_t seq) {
    struct search *search = context;
    (void)name;
    search->seq = is_same(search->id, id) && seq > search->seq ? seq : search->seq;
}

static bool is_closed(const struct gs_region_view *region, const char *id) {
    for (struct gs_items each = gs_items_of(gs_region_member(region, "closed")); gs_items_next(&each);) {
        char origin[GS_ORIGIN_ID_SIZE];
        const struct gs_slice text = gs_item_text(each.value);
        snprintf(origin, sizeof origin, "%.*s", (int)text.length, text.length > 0 ? (const char *)text.bytes : "");
        if (is_same(origin, id)) {
            return true;
        }
    }
    return false;
}

/* Finds or adds the entry for the events of `of` that `region` lacks. */
static struct gs_lack *add_lack(struct gs_convergence *convergence, const char *region, const char *of) {
    for (uint32_t i = 0; i < convergence->lack_count; i++) {
        if (strcmp(convergence->lacks[i].region, region) == 0 && strcmp(convergence->lacks[i].of, of) == 0) {
            return &convergence->lacks[i];
        }
    }
    if (convergence->lacks == NULL) {
        convergence->lacks = calloc(GS_LACKS_MAX, sizeof *convergence->lacks);
    }
    if (convergence->lack_count == GS_LACKS_MAX) {
        return NULL;
    }
    struct gs_lack *lack = &convergence->lacks[convergence->lack_count++];
    *lack = (struct gs_lack){0};
    snprintf(lack->region, sizeof lack->region, "%s", region);
    snprintf(lack->of, sizeof lack->of, "%s", of);
    return lack;
}

/* Records the target's events that are missing from `vector`, which `region` reports for the region `name`. */
static void compare(struct gs_convergence *convergence, const struct gs_region_view *region, struct gs_slice vector,
                    const char *name) {
    for (uint32_t i = 0; i < convergence->target_count; i++) {
        const struct gs_convergence_target *entry = &convergence->target[i];
        struct search search = {.id = entry->id};
        visit(region, vector, look_for, &search);
        if (search.seq >= entry->seq || is_closed(region, entry->id)) {
            continue;
        }
        char of[72];
        strip_incarnation(entry->name, of, sizeof of);
        struct gs_lack *lack = add_lack(convergence, name, of);
        convergence->converged = false;
        if (lack != NULL) {
            lack->events += entry->seq - search.seq;
        }
    }
}

static void name_of(const struct gs_region_view *region, char *ret_name, size_t size) {
    gs_show_text(gs_contents_of(&region->cluster), "region", ret_name, size);
    if (ret_name[0] == '\0') {
        snprintf(ret_name, size, "%s", region->url);
    }
}

static const struct gs_region_view *find_region(const struct gs_convergence *convergence, const char *name) {
    for (uint32_t i = 0; i < convergence->count; i++) {
        char shown[72];
        name_of(&convergence->regions[i], shown, sizeof shown);
        if (convergence->regions[i].error == 0 && strcmp(shown, name) == 0) {
            return &convergence->regions[i];
        }
    }
    return NULL;
}

/* A region that is down or cut off can have events that no other region knows of, unless it was drained or suspended.
 */
static bool may_hide_events(const struct gs_region_view *speaker, struct gs_slice peer) {
    for (struct gs_items each = gs_items_of(gs_region_member(speaker, "drains")); gs_items_next(&each);) {
        if (gs_slice_compare(gs_map_get(each.value, "region"), gs_map_get(peer, "region")) == 0) {
            return false;
        }
    }
    return !gs_slice_is(gs_map_text(peer, "state"), "alive") && !gs_item_is_true(gs_map_get(peer, "suspended"));
}

/* Checks the regions that have not responded, using a peer's reports. Returns true if a region is left to wait for. */
static bool check_peers(struct gs_convergence *convergence) {
    const struct gs_region_view *speaker = find_speaker(convergence);
    struct gs_items peers = list_peers(speaker);
    bool waits = false;
    while (gs_items_next(&peers)) {
        const struct gs_slice peer = peers.value;
        uint32_t before = convergence->lack_count;
        char name[72], state[16];
        gs_show_text(peer, "region", name, sizeof name);
        gs_show_text(peer, "state", state, sizeof state);
        if (!gs_item_is_true(gs_map_get(peer, "retired")) && find_region(convergence, name) == NULL) {
            compare(convergence, speaker, gs_map_get(peer, "vector"), name);
            convergence->parties += convergence->peers_too ? 1 : 0; /* else its URL has been counted */
            waits = waits || (convergence->lack_count > before && strcmp(state, "alive") == 0);
            if (convergence->peers_too && convergence->lack_count == before && may_hide_events(speaker, peer)) {
                convergence->converged = false;
                (void)add_lack(convergence, name, "");
            }
        }
    }
    return waits;
}

/* Compares all known regions with the target once. Returns true if a region is left to wait for. */
static bool poll_regions(struct gs_convergence *convergence) {
    bool waits = false;
    char name[72];
    convergence->converged = true;
    convergence->lack_count = convergence->parties = 0;
    for (uint32_t i = 0; i < convergence->count; i++) {
        const struct gs_region_view *region = &convergence->regions[i];
        uint32_t before = convergence->lack_count;
        name_of(region, name, sizeof name);
        if (region->error != 0) {
            struct gs_lack *lack = add_lack(convergence, name, "");
            convergence->converged = false;
            if (lack != NULL) {
                snprintf(lack->why, sizeof lack->why, "%s", region->problem.detail);
            }
        } else if (!is_retired(region)) {
            compare(convergence, region, gs_region_member(region, "vector"), name);
        }
        convergence->parties += is_retired(region) ? 0 : 1;
        waits = waits || (region->error == 0 && convergence->lack_count > before);
    }
    return check_peers(convergence) || waits;
}

/* Finds the reason why `region` has quarantined a batch of `of`. */
static bool find_quarantined(struct gs_region_view *region, const char *of, struct gs_lack *lack) {
    struct gs_buffer value = {0};
    bool found = false;
    if (gs_region_fetch(region, "/quarantine", &value, NULL) == 200) {
        for (struct gs_items each = gs_show_items(gs_contents_of(&value), "items"); !found && gs_items_next(&each);) {
            const struct gs_slice item = each.value;
            char name[72], whose[72], detail[160], since[32];
            gs_show_text(item, "region", name, sizeof name);
            gs_show_text(item, "detail", detail, sizeof detail);
            gs_show_text(item, "heldAt", since, sizeof since);
            strip_incarnation(name, whose, sizeof whose);
            found = strcmp(whose, of) == 0;
            if (found) {
                snprintf(lack->why, sizeof lack->why, "they are quarantined%s%s: %s (GET /quarantine)",
                         since[0] != '\0' ? " since " : "", since, detail);
            }
        }
    }
    gs_buffer_close(&value);
    return found;
}

/* True if the region's health report says that it rejects events. */
static bool rejects_events(struct gs_region_view *region) {
    if (region->health.length == 0) {
        gs_region_health(region);
    }
    for (struct gs_items each = gs_show_items(gs_contents_of(&region->health), "problems"); gs_items_next(&each);) {
        if (gs_slice_is(gs_map_text(each.value, "code"), "events_rejected")) {
            return true;
        }
    }
    return false;
}

/* Reads from a region's report how long `peer` has lacked events of that region. */
static void take_age(struct gs_slice peer, struct gs_lack *lack) {
    struct gs_slice seconds = gs_map_get(gs_map_get(peer, "lag"), "seconds");
    struct gs_reader reader;
    gs_reader_init(&reader, seconds.bytes, seconds.length);
    enum gs_kind kind = gs_value_kind(seconds);
    lack->has_seconds = kind == GS_KIND_INT || kind == GS_KIND_DOUBLE;
    lack->seconds = kind == GS_KIND_INT ? gs_read_uint(&reader) : 0;
    if (kind == GS_KIND_DOUBLE) {
        double value = gs_read_double(&reader);
        lack->seconds = value > 0 && value < 1e15 ? (uint64_t)value : 0;
    }
}

/* Describes a region's link to another region. */
static void explain_link(struct gs_slice peer, const char *other, struct gs_lack *lack) {
    char state[16];
    gs_show_text(peer, "state", state, sizeof state);
    if (strcmp(state, "alive") == 0) {
        snprintf(lack->why, sizeof lack->why, "they are being replicated");
        return;
    }
    const char *word = strcmp(state, "left") == 0 ? "stopped" : state;
    struct gs_slice silent = gs_map_get(peer, "silentMs");
    if (gs_value_kind(gs_map_get(peer, "notice")) == GS_KIND_STR && gs_value_kind(silent) != GS_KIND_INT) {
        snprintf(lack->why, sizeof lack->why, "%s is not linked, and runs another version", other);
    } else if (gs_value_kind(silent) == GS_KIND_INT) {
        snprintf(lack->why, sizeof lack->why, "%s is %s and has not responded for %" PRIu64 " s", other, word,
                 gs_show_number(peer, "silentMs") / 1000);
    } else {
        snprintf(lack->why, sizeof lack->why, "%s is %s and has not connected since this node started", other, word);
    }
}

static void explain(struct gs_convergence *convergence, struct gs_lack *lack) {
    struct gs_region_view *there = (struct gs_region_view *)find_region(convergence, lack->region);
    const struct gs_region_view *source = find_region(convergence, lack->of);
    struct gs_slice peer;
    if (lack->why[0] != '\0') {
        return;
    }
    if (source != NULL && find_peer(source, lack->region, &peer)) {
        take_age(peer, lack);
    }
    if (there == NULL) {
        const struct gs_region_view *speaker = find_speaker(convergence);
        if (speaker != NULL && find_peer(speaker, lack->region, &peer)) {
            explain_link(peer, lack->region, lack);
        }
    } else if (find_quarantined(there, lack->of, lack)) {
        return;
    } else if (rejects_events(there)) {
        snprintf(
            lack->why, sizeof lack->why,
            "it rejects events of a key that is revoked or missing in its trust file (events_rejected in /health)");
    } else if (strcmp(lack->region, lack->of) == 0) {
        snprintf(lack->why, sizeof lack->why,
                 "they belong to an earlier incarnation of this region and are being fetched from its peers");
    } else if (!find_peer(there, lack->of, &peer)) {
        snprintf(lack->why, sizeof lack->why, "its trust file has no key for %s", lack->of);
    } else {
        explain_link(peer, lack->of, lack);
    }
}

void gs_convergence_wait(struct gs_convergence *convergence, uint64_t wait_ms) {
    uint64_t start = gs_mono_ms();
    while (poll_regions(convergence) && gs_mono_ms() - start < wait_ms) {
        gs_cli_pause(POLL_MS);
        for (uint32_t i = 0; i < convergence->count; i++) {
            if (convergence->regions[i].error == 0) { /* an unreachable region is not queried repeatedly */
                (void)gs_region_refresh(&convergence->regions[i]);
            }
        }
    }
    for (uint32_t i = 0; i < convergence->lack_count; i++) {
        explain(convergence, &convergence->lacks[i]);
    }
}

void gs_convergence_print(const struct gs_convergence *convergence) {
    if (convergence->converged) {
        gs_print("CONVERGED: all %u regions have every event that existed when the command started\n",
                 convergence->parties);
        return;
    }
    gs_print("NOT CONVERGED: not all of the %u regions have every event that existed when the command started\n",
             convergence->parties);
    for (uint32_t i = 0; i < convergence->lack_count; i++) {
        const struct gs_lack *lack = &convergence->lacks[i];
        if (lack->of[0] == '\0') {
            gs_print("    %s cannot be queried: %s\n", lack->region, lack->why);
            continue;
        }
        if (strcmp(lack->region, lack->of) == 0) {
            gs_print("    %s has not confirmed %" PRIu64 " of its own events", lack->region, lack->events);
        } else {
            gs_print("    %s is missing %" PRIu64 " events from %s", lack->region, lack->events, lack->of);
        }
        if (lack->has_seconds && lack->seconds > 0) {
            gs_print(" for %" PRIu64 " s", lack->seconds);
        }
        gs_print("%s%s\n", lack->why[0] != '\0' ? ": " : "", lack->why);
    }
}

static void write_text(const char *member, const char *text, struct gs_buffer *out) {
    gs_json_text(out, member, text[0] != '\0' ? text : NULL);
}

void gs_convergence_write(const struct gs_convergence *convergence, struct gs_buffer *out) {
    gs_json_bool(out, "converged", convergence->converged);
    gs_json_array(out, "lacking");
    for (uint32_t i = 0; i < convergence->lack_count; i++) {
        const struct gs_lack *lack = &convergence->lacks[i];
        gs_json_object(out, NULL);
        write_text("region", lack->region, out);
        write_text("of", lack->of, out);
        gs_json_uint(out, "events", lack->events);
        if (lack->has_seconds) {
            gs_json_uint(out, "seconds", lack->seconds);
        } else {
            gs_json_null(out, "seconds");
        }
        write_text("why", lack->why, out);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
}
