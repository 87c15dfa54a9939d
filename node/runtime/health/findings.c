#include "node/runtime/health/findings.h"

#include "node/base/items.h"
#include "node/base/system/log.h"

#include <globalstate/json_document.h>

#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { WARNINGS_MAX = 24, DETAIL_SIZE = 1024 };

enum source { CHECK, DIFFERENCE, WARNING, FILE_WARNING };

#define NO_START "the node cannot start"

static const struct kind {
    const char *code;
    enum source source;
    const char *consequence, *remedy;
} kinds[] = {
    {"address_unusable", CHECK, "the node cannot listen or connect there",
     "correct the address, or stop the program that uses it"},
    {"advertise_local", WARNING, "a region that does not list this one in GS_SEEDS cannot connect to it",
     "set the address at which the other regions reach this one, and restart the node"},
    {"backup_old", CHECK, "a mistake that replicates to all regions could not be undone from a recent backup",
     "run `systemctl enable --now globalstate-backup.timer` and `systemctl start globalstate-backup`, or `globalstate "
     "backup DIR`"},
    {"backup_unusable", CHECK, "every backup on this machine fails", "follow that advice, and make a backup"},
    {"certificate_ending", CHECK, "clients cannot connect once it has expired",
     "renew the certificate, and reload globalstate-proxy"},
    {"clock_differs", CHECK,
     "expiries, timers and tokens end at the wrong time, and the wrong write can win a conflict",
     "synchronize the machine's clock, for example with systemd-timesyncd or chrony"},
    {"cluster_unchecked", CHECK, "no region was checked",
     "use the URL of a running region with a certificate that this machine trusts (update-ca-certificates), and a "
     "token with the scope admin, such as the admin-token of globalstate setup"},
    {"database_setup", WARNING, "the node runs, but it can fail later or lose writes",
     "follow that advice; a running node repeats the check when it restarts"},
    {"database_unusable", CHECK, "the node cannot start or serve",
     "follow that advice, or correct DATABASE_URL, the role or the server"},
    {"disk_low", CHECK, "writes or backups fail when the disk is full", "free disk space, or enlarge the disk"},
    {"file_unusable", CHECK, NO_START, "install the file, and let the node's user read it"},
    {"files", WARNING, "the node accepts fewer clients than its settings allow",
     "raise the limit, and restart the node"},
    {"gossip_exposed", WARNING, "anybody can connect to that port, although only a trusted key gets further",
     "set GOSSIP_ADDR, and restart the node"},
    {"http_exposed", WARNING, "tokens and data can cross the network unencrypted",
     "set SERVER_ADDR to an address on 127.0.0.1, and restart the node"},
    {"probe_failed", CHECK, "clients of that region cannot write, or cannot read what others have written",
     "check the region's proxy, certificate and GS_PUBLIC_URL, and correct the other findings"},
    {"proxy_unusable", CHECK, "clients cannot reach the node, or all count as one address",
     "correct proxy.env or the certificate, and restart globalstate-proxy"},
    {"region_unchecked", CHECK, "mistakes in that region are not listed here",
     "start the region and let it connect, or run the doctor against its own URL"},
    {"revocations_differ", DIFFERENCE, "a token that is revoked in one region still works in another",
     "give every region the same deny list (JWT_DENY_FILE), and reload the nodes"},
    {"secret_readable", FILE_WARNING,
     "every user who can enter its folder can act as the region, its proxy or an administrator",
     "correct the file's mode, and reload the node"},
    {"seed_wrong", CHECK, "after a restart, the region may have to wait until another one connects to it",
     "correct GS_SEEDS, and restart the node"},
    {"setting_invalid", CHECK, NO_START, "correct or remove the setting"},
    {"setting_unused", WARNING, "the setting does not have its intended effect",
     "correct the settings, and restart the node"},
    {"settings_differ", DIFFERENCE, "a client that changes its region is treated differently",
     "give it the same value in every region, and restart the nodes that you change"},
    {"stores_differ", DIFFERENCE,
     "a region on SQLite has no SQL tables and no standby, and is not in the database's backups",
     "set DATABASE_URL in each region; see \"Move from SQLite\" in postgresql.md before you change a region that has "
     "data"},
    {"token_keys_differ", DIFFERENCE, "a client that fails over gets 401, and stops",
     "give every region the same token keys, such as the file of JWT_SECRET_FILE, and reload the nodes"},
    {"two_keys", FILE_WARNING, "retention and closings wait for the unused key",
     "revoke it in every region, and reload the nodes"},
    {"type_unknown", CHECK, "the setting does not apply to the type that was meant",
     "correct the name, and restart the node"},
};

/* The settings for which settings_differ has a more exact consequence. */
static const struct {
    const char *setting, *consequence;
} consequences[] = {
    {"GS_SUSPEND_AFTER", "a region with 0 has no automatic failover, and the others fail over after different times"},
    {"GS_FENCE_AFTER", "a region with 0 or a longer time keeps selling while it is cut off, and loses those writes"},
    {"GS_RETENTION", "the regions return different histories, and a rollback works in only some of them"},
    {"GS_AUDIT_DAYS", "the regions' audit logs cover different periods"},
    {"GS_AWAIT_PEER", "a region with `off` can serve outdated state after a restore or a reboot"},
    {"GS_MAX_SKEW", "some regions quarantine events that others apply"},
    {"GS_JWT_AUDIENCE", "a token that one region accepts can get 401 in another"},
    {"GS_JWT_ISSUER", "a token that one region accepts can get 401 in another"},
};

static struct {
    pthread_mutex_t lock;
    bool is_silent;
    struct warning {
        const struct kind *kind; /* NULL: the place is free */
        char detail[DETAIL_SIZE];
    } items[WARNINGS_MAX];
} warnings = {.lock = PTHREAD_MUTEX_INITIALIZER};

static const struct kind *find_kind(struct gs_slice code) {
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        if (gs_slice_is(code, kinds[i].code)) {
            return &kinds[i];
        }
    }
    return NULL;
}

bool gs_setup_is_difference(struct gs_slice code) {
    const struct kind *kind = find_kind(code);
    return kind != NULL && kind->source == DIFFERENCE;
}

void gs_setup_finding_write(const struct gs_setup_finding *finding, struct gs_buffer *out) {
    const struct kind *kind = find_kind(finding->code);
    struct gs_slice consequence = finding->consequence;
    for (size_t i = 0; i < sizeof consequences / sizeof consequences[0]; i++) {
        if (gs_slice_is(finding->setting, consequences[i].setting)) {
            consequence = gs_characters_of(consequences[i].consequence);
        }
    }
    gs_json_object(out, NULL);
    gs_json_slice(out, "code", finding->code);
    gs_json_array(out, "regions");
    for (uint32_t i = 0; i < finding->region_count; i++) {
        gs_json_text(out, NULL, finding->regions[i]);
    }
    gs_json_end_array(out);
    gs_json_slice(out, "detail", finding->detail);
    gs_json_slice(out, "consequence",
                  consequence.length > 0 || kind == NULL ? consequence : gs_characters_of(kind->consequence));
    gs_json_slice(out, "remedy",
                  finding->remedy.length > 0 || kind == NULL ? finding->remedy : gs_characters_of(kind->remedy));
    gs_json_end_object(out);
}

void gs_setup_finding_add(struct gs_buffer *out, const char *region, const char *code, const char *format, ...) {
    char detail[DETAIL_SIZE];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(detail, sizeof detail, format, arguments);
    va_end(arguments);
    gs_log_mend(detail);
    gs_setup_finding_write(&(struct gs_setup_finding){.code = gs_characters_of(code),
                                                      .detail = gs_characters_of(detail),
                                                      .regions = &region,
                                                      .region_count = region != NULL ? 1 : 0},
                           out);
}

static bool retain(enum gs_log_level level, const char *event, const char *message) {
    const struct kind *kind = level == GS_LOG_WARNING ? find_kind(gs_characters_of(event)) : NULL;
    if (kind != NULL && (kind->source == WARNING || kind->source == FILE_WARNING)) {
        struct warning *place = NULL;
        pthread_mutex_lock(&warnings.lock);
        for (struct warning *each = warnings.items; each < warnings.items + WARNINGS_MAX; each++) {
            if (each->kind == kind ? strcmp(each->detail, message) == 0 : each->kind == NULL && place == NULL) {
                place = each;
            }
        }
        if (place != NULL) {
            place->kind = kind;
            (void)snprintf(place->detail, sizeof place->detail, "%s", message);
        }
        pthread_mutex_unlock(&warnings.lock);
    }
    return !warnings.is_silent;
}

void gs_setup_warnings_begin(bool is_silent) {
    warnings.is_silent = is_silent;
    gs_log_set_filter(retain);
}

void gs_setup_warnings_forget_files(void) {
    pthread_mutex_lock(&warnings.lock);
    for (struct warning *each = warnings.items; each < warnings.items + WARNINGS_MAX; each++) {
        each->kind = each->kind != NULL && each->kind->source == FILE_WARNING ? NULL : each->kind;
    }
    pthread_mutex_unlock(&warnings.lock);
}

void gs_setup_warnings_write(const char *region, struct gs_buffer *out) {
    pthread_mutex_lock(&warnings.lock);
    for (const struct warning *each = warnings.items; each < warnings.items + WARNINGS_MAX; each++) {
        if (each->kind != NULL) {
            gs_setup_finding_add(out, region, each->kind->code, "%s", each->detail);
        }
    }
    pthread_mutex_unlock(&warnings.lock);
}
