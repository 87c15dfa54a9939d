#define _GNU_SOURCE /* clearenv, initgroups */
#include "node/cli/deployment/machine_checks.h"

#include "gossip/transport_uv.h"
#include "node/base/items.h"
#include "node/cli/deployment/proxy_checks.h"
#include "node/cli/deployment/settings_file.h"
#include "node/cli/files.h"
#include "node/cli/http_client.h"
#include "node/cli/request.h"
#include "node/cli/start_checks.h"
#include "node/front/listen.h"
#include "node/runtime/config/key_variable.h"
#include "node/runtime/health/disk_room.h"
#include "node/runtime/health/findings.h"
#include "node/script/lines.h"
#include "node/store/engine.h"

#include <errno.h>
#include <grp.h>
#include <libgen.h>
#include <limits.h>
#include <netdb.h>
#include <pwd.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { MISTAKES_MAX = 200, START_POLLS = 6, START_POLL_MS = 500 };

#define FINDING(out, ...) gs_setup_finding_add(out, NULL, __VA_ARGS__)

#define PACKAGE_DATA "/var/lib/globalstate"
#define PACKAGE_BACKUPS "/var/backups/globalstate"

/* It stands in for a required setting, so that the others can be read. It is valid as a name and as a secret. */
static const char absent[] = "absent-k7Qw2Zx9Lm4Vb8Nc3Rt6Yh1Pd";

static void load_settings(const char *path, struct gs_slice text, struct gs_buffer *out) {
    (void)clearenv();
    (void)setenv("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin", 1);
    for (unsigned number = 1; text.length > 0; number++) {
        struct gs_slice name;
        struct gs_slice value;
        if (!gs_settings_parse_line(gs_lines_take(&text), &name, &value)) {
            FINDING(out, "setting_invalid", "%s, line %u: a line must be NAME=VALUE or a comment", path, number);
        }
        char *copies[] = {strndup((const char *)name.bytes, name.length),
                          strndup((const char *)value.bytes, value.length)};
        if (copies[0] != NULL && copies[1] != NULL && name.length > 0) {
            (void)setenv(copies[0], copies[1], 1);
        }
        free(copies[0]);
        free(copies[1]);
    }
    gs_key_variable_take();
}

/* Root can read files that the service cannot, and PostgreSQL's peer authentication depends on the user. */
static void become_service_user(struct gs_buffer *out) {
    const struct passwd *user = geteuid() == 0 ? getpwnam("globalstate") : NULL;
    if (user != NULL &&
        (initgroups(user->pw_name, user->pw_gid) != 0 || setgid(user->pw_gid) != 0 || setuid(user->pw_uid) != 0)) {
        FINDING(out, "file_unusable", "the files cannot be checked as the user globalstate: %s", strerror(errno));
    }
}

/* The reader stops at the first mistake. Each is therefore reported and removed, until the rest can be read. */
static bool read_settings(struct gs_serve_config *config, struct gs_buffer *out) {
    char previous[sizeof(struct gs_problem){0}.field] = "";
    for (int i = 0; i < MISTAKES_MAX; i++) {
        struct gs_problem problem = {0};
        if (gs_serve_config_read(0, NULL, config, &problem) == 0) {
            return true;
        }
        gs_serve_config_close(config);
        const char *value = getenv(problem.field);
        const bool is_missing = value == NULL || value[0] == '\0';
        if (strcmp(previous, problem.field) != 0) {
            FINDING(out, "setting_invalid", "%s: %s", problem.field, problem.detail);
        } else if (!is_missing) {
            break;
        }
        memcpy(previous, problem.field, sizeof previous);
        (void)(is_missing ? setenv(problem.field, absent, 1) : unsetenv(problem.field));
    }
    return false;
}

static void report(void *out, const char *code, const struct gs_problem *problem) {
    if (strstr(problem->detail, absent) == NULL) {
        FINDING(out, code, "%s", problem->detail);
    }
}

static void check_start(const struct gs_serve_config *config, struct gs_buffer *out) {
    struct gs_key_pair pair;
    struct gs_trust trust = {0};
    struct gs_token_keys token_keys = {0};
    struct gs_own_key key = {.config = config, .pair = &pair, .trust = &trust};
    const struct gs_start start = {.key = &key, .token_keys = &token_keys, .report = report, .context = out};
    (void)gs_start_check(&start, &(struct gs_problem){0});
    gs_start_warn_of_two_keys(&trust);
    gs_start_warn_of_settings(config, &trust);
    sodium_memzero(&pair, sizeof pair);
    gs_token_keys_close(&token_keys);
    gs_trust_close(&trust);
}

/* If the directory is absent, its parent counts. With `is_provided`, systemd creates the directory. */
static void check_directory(const char *code, const char *name, const char *directory, bool is_provided,
                            struct gs_buffer *out) {
    char parent[PATH_MAX];
    struct statvfs disk;
    snprintf(parent, sizeof parent, "%s", directory);
    const bool exists = access(directory, F_OK) == 0;
    const char *path = exists ? directory : dirname(parent);
    if ((exists || !is_provided) && access(path, W_OK | X_OK) != 0) {
        FINDING(out, code, "the node cannot write to %s, %s: %s", name, directory, strerror(errno));
    } else if (statvfs(path, &disk) == 0 &&
               (uint64_t)disk.f_bavail * disk.f_frsize < gs_disk_room_least((uint64_t)disk.f_blocks * disk.f_frsize)) {
        FINDING(out, "disk_low", "%llu MB are free on the disk of %s, %s",
                (unsigned long long)disk.f_bavail * disk.f_frsize / 1000000, name, directory);
    }
}

static void check_disks(const struct gs_serve_config *config, bool is_package, struct gs_buffer *out) {
    const char *file = gs_store_file(config->database_url);
    char copy[PATH_MAX];
    snprintf(copy, sizeof copy, "%s", file != NULL ? file : "");
    const char *directory = dirname(copy);
    check_directory("file_unusable", "GS_DATA_DIR", config->data_dir,
                    is_package && strcmp(config->data_dir, PACKAGE_DATA) == 0, out);
    if (file != NULL && !config->has_default_store && strcmp(directory, config->data_dir) != 0) {
        char inside[PATH_MAX + 2]; /* a node does not create this directory, so its parent must not count */
        snprintf(inside, sizeof inside, "%s/.", directory);
        check_directory("file_unusable", "the directory of DATABASE_URL", inside, false, out);
    }
    if (is_package) {
        check_directory("backup_unusable", "the directory for backups", PACKAGE_BACKUPS, false, out);
    }
}

static bool is_running(const struct gs_serve_config *config) {
    char url[320];
    struct gs_http_answer answer = {0};
    struct gs_buffer value = {0};
    snprintf(url, sizeof url, "http://%s%s", config->server_addr[0] == ':' ? "127.0.0.1" : "", config->server_addr);
    struct gs_http_client *client = gs_http_client_new(url, NULL);
    gs_http_client_limit(client, 2);
    gs_http_client_bypass_proxy(client);
    (void)gs_http_client_json(client, "GET", "/health/live", (struct gs_slice){0}, &answer, &value, NULL);
    const bool runs = gs_slice_is(gs_map_text(gs_contents_of(&value), "region"), config->region);
    gs_http_client_free(client);
    gs_buffer_close(&answer.body);
    gs_buffer_close(&value);
    return runs;
}

static int try_listening(const char *address, struct gs_problem *problem) {
    struct gs_listen where;
    struct gs_listen_sockets sockets;
    int error = gs_listen_parse(address, &where, problem);
    error = error != 0 ? error : gs_listen_open(&where, address, &sockets, problem);
    if (error == 0) {
        gs_listen_close(&sockets);
    }
    return error;
}

/* Only the address for replication may have a host name. */
static void check_addresses(const struct gs_serve_config *config, struct gs_buffer *out) {
    struct gs_problem problem = {0};
    int error = try_listening(config->server_addr, &problem);
    bool runs = false;
    for (int i = 0; i < START_POLLS && !runs &&
                    (error == GS_EBUSY || try_listening(config->gossip_addr, &(struct gs_problem){0}) == GS_EBUSY);
         i++) {
        gs_cli_pause(i > 0 ? START_POLL_MS : 0); /* a starting node opens its ports one after the other */
        runs = is_running(config);
    }
    if (error != 0 && !runs) {
        FINDING(out, "address_unusable", "SERVER_ADDR: %s", problem.detail);
    }
    error = runs ? 0 : try_listening(config->gossip_addr, &problem);
    if (error != 0 && (error != GS_EINVAL || gs_transport_check_address(config->gossip_addr, &problem) != 0)) {
        FINDING(out, "address_unusable", "GOSSIP_ADDR: %s", problem.detail);
    }
    for (uint32_t i = 0; i < config->seed_count; i++) {
        const char *seed = config->seeds[i];
        char host[GS_TRANSPORT_ADDRESS_MAX + 1];
        struct addrinfo *found = NULL;
        snprintf(host, sizeof host, "%.*s", (int)(strrchr(seed, ':') - seed), seed);
        if (gs_transport_check_address(seed, &problem) != 0) {
            FINDING(out, "address_unusable", "GS_SEEDS: %s", problem.detail);
        } else if (host[0] != '[' && getaddrinfo(host, NULL, NULL, &found) != 0) {
            FINDING(out, "address_unusable", "GS_SEEDS: the name %s cannot be resolved", host);
        } else if (found != NULL) {
            freeaddrinfo(found);
        }
    }
}

void gs_machine_check(const char *path, struct gs_buffer *out) {
    const bool is_package = path != NULL && strcmp(path, GS_PACKAGE_SETTINGS) == 0;
    struct gs_serve_config config = {0};
    struct gs_problem problem = {0};
    struct gs_buffer text = {0};
    gs_setup_warnings_begin(true);
    const int error = path != NULL ? gs_file_read(path, GS_SETTINGS_FILE_MAX, &text, &problem) : 0;
    if (error != 0) {
        FINDING(out, "file_unusable", "%s", problem.detail);
    } else if (path != NULL) {
        gs_settings_check_marks(path, out);
        load_settings(path, gs_contents_of(&text), out);
        gs_proxy_check(path, gs_contents_of(&text), out);
    }
    gs_buffer_close(&text);
    if (is_package) {
        become_service_user(out);
    }
    if (error == 0 && read_settings(&config, out)) {
        check_start(&config, out);
        check_disks(&config, is_package, out);
        check_addresses(&config, out);
        gs_serve_config_close(&config);
    }
    gs_setup_warnings_write(NULL, out);
}
