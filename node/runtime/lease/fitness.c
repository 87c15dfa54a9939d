#include "node/runtime/lease/fitness.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

enum { KEY_TEXT_SIZE = 45, VALUE_SIZE = 128 };

static void format_entry(const struct gs_profile *profile, const struct gs_trust_entry *entry, FILE *out) {
    char key[KEY_TEXT_SIZE];
    gs_public_key_text(&entry->key, key);
    (void)fprintf(out, "listed %s %s\n", entry->region, key);
    if (entry->revoked) {
        (void)fprintf(out, "revoked %s %s\n", entry->region, key);
    }
    if (gs_trust_follows(profile->trust, &profile->key, &entry->key)) {
        (void)fprintf(out, "rotated %s %s\n", entry->region, key);
    }
}

char *gs_profile_format(const struct gs_profile *profile) {
    char cluster[2 * sizeof profile->cluster.bytes + 1];
    char key[KEY_TEXT_SIZE];
    char *text = NULL;
    size_t length = 0;
    FILE *out = open_memstream(&text, &length);
    sodium_bin2hex(cluster, sizeof cluster, profile->cluster.bytes, sizeof profile->cluster.bytes);
    gs_public_key_text(&profile->key, key);
    (void)fprintf(out, "cluster %s\nregion %s\nkey %s %s\n", cluster, profile->region, profile->region, key);
    if (profile->timeline[0] != '\0') {
        (void)fprintf(out, "timeline %s\n", profile->timeline);
    }
    if (gs_lineage_is_successor(&profile->lineage)) {
        (void)fprintf(out, "split %s\npredecessor %s\n", profile->lineage.name, profile->lineage.predecessor_name);
    }
    for (uint32_t i = 0; i < profile->trust->count; i++) {
        format_entry(profile, &profile->trust->entries[i], out);
    }
    (void)fclose(out);
    return text;
}

/* Finds the next line with `name`, and advances `text` past it. */
static bool next_value(const char **text, const char *name, char ret_value[VALUE_SIZE]) {
    const size_t name_length = strlen(name);
    while (**text != '\0') {
        const char *line = *text;
        const size_t length = strcspn(line, "\n");
        *text += length + (line[length] == '\n' ? 1 : 0);
        if (strncmp(line, name, name_length) == 0 && line[name_length] == ' ') {
            (void)snprintf(ret_value, VALUE_SIZE, "%.*s", (int)(length - name_length - 1), line + name_length + 1);
            return true;
        }
    }
    return false;
}

static bool has_line(const char *text, const char *name, const char *value) {
    char found[VALUE_SIZE];
    while (next_value(&text, name, found)) {
        if (strcmp(found, value) == 0) {
            return true;
        }
    }
    return false;
}

/* Whether `text` lacks one of the lines with `name` in `other`. If so, `value` is that line's value. */
static bool lacks_line(const char *text, const char *other, const char *name, char value[VALUE_SIZE]) {
    while (next_value(&other, name, value)) {
        if (!has_line(text, name, value)) {
            return true;
        }
    }
    return false;
}

static bool supersedes(const char *text, const char *key) {
    return has_line(text, "rotated", key) || has_line(text, "revoked", key);
}

static struct gs_fitness unfit(enum gs_lease_fitness level, const char *reason, const char *value, const char *remedy) {
    struct gs_fitness fitness = {.level = level, .remedy = remedy};
    (void)snprintf(fitness.reason, sizeof fitness.reason, "%s%s", reason, value);
    return fitness;
}

static struct gs_fitness compare(const char *own, const char *active) {
    static const char settings[] = "restart this process with the settings and key of the last active process; if the "
                                   "change is intended, stop all processes and empty global_state.active_profile";
    static const char key[] = "restart this process with the region's current key and trust file";
    static const char trust[] = "give all processes of the region the same trust file and send them SIGHUP, or "
                                "restart them with the same GS_TRUST";
    char value[VALUE_SIZE];
    if (lacks_line(own, active, "cluster", value)) {
        return unfit(GS_LEASE_UNFIT, "the database belongs to another GS_CLUSTER", "", settings);
    }
    if (lacks_line(own, active, "region", value)) {
        return unfit(GS_LEASE_UNFIT, "the database belongs to the region ", value, settings);
    }
    if (lacks_line(active, own, "key", value) && supersedes(active, value)) {
        return unfit(GS_LEASE_UNFIT, "the key of this process was rotated or revoked: ", value, key);
    }
    if (lacks_line(own, active, "key", value) && !supersedes(own, value)) {
        return unfit(GS_LEASE_LAST_RESORT, "the active process has an unrelated key: ", value, key);
    }
    if (lacks_line(active, own, "timeline", value)) {
        return unfit(GS_LEASE_LAST_RESORT, "the active process is not on the timeline ", value,
                     "restart this process without GS_TIMELINE");
    }
    if (lacks_line(active, own, "split", value) && !has_line(active, "predecessor", value)) {
        return unfit(GS_LEASE_LAST_RESORT, "the active process is not part of the split ", value,
                     "restart this process without GS_SPLIT");
    }
    if (lacks_line(own, active, "listed", value)) {
        return unfit(GS_LEASE_LAST_RESORT, "the trust file lacks a key that the active process has: ", value, trust);
    }
    if (lacks_line(own, active, "revoked", value)) {
        return unfit(GS_LEASE_LAST_RESORT, "the trust file lacks the revocation of the key ", value, trust);
    }
    return (struct gs_fitness){.level = GS_LEASE_FIT};
}

struct gs_fitness gs_fitness_assess(const char *own_profile, const struct gs_lease_row *row, int rehearsal,
                                    const char *cause) {
    if (row->is_too_new) {
        return unfit(GS_LEASE_UNFIT, "a newer program has migrated the schema", "", "upgrade this process");
    }
    if (rehearsal == GS_EINVAL) {
        return unfit(GS_LEASE_UNFIT, "a new connection fails: ", cause,
                     "correct the password file or the server's settings, or restart with a valid DATABASE_URL");
    }
    const struct gs_fitness fitness =
        row->profile[0] != '\0' ? compare(own_profile, row->profile) : (struct gs_fitness){.level = GS_LEASE_FIT};
    if (fitness.level != GS_LEASE_FIT || rehearsal == 0) {
        return fitness;
    }
    return rehearsal == GS_EBUSY
               ? unfit(GS_LEASE_LAST_RESORT, cause, "", "wait for that session's transaction, or terminate the session")
               : unfit(GS_LEASE_LAST_RESORT, "a takeover may fail: ", cause,
                       "check the network, the server's connection limits, and the role in DATABASE_URL");
}
