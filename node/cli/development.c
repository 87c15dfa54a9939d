#include "node/cli/development.h"

#include "node/base/clock.h"
#include "node/base/system/file.h"
#include "node/base/system/log.h"
#include "node/base/system/terminal.h"
#include "node/cli/files.h"
#include "node/cli/leftovers.h"
#include "node/cli/token_keys.h"
#include "node/front/listen.h"
#include "node/store/engine.h"
#include "node/store/store.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { TOKEN_SECONDS = 30 * 86400 };

static int join(char path[PATH_MAX], const char *directory, const char *name, struct gs_problem *problem) {
    int length = snprintf(path, PATH_MAX, "%s/%s", directory, name);
    return length > 0 && length < PATH_MAX
               ? 0
               : gs_problem_set(problem, GS_EINVAL, "GS_DATA_DIR", "the path of the data directory is too long");
}

static int make_directory(struct gs_development *development, struct gs_serve_config *config,
                          struct gs_problem *problem) {
    if (config->data_dir != NULL) {
        return mkdir(config->data_dir, 0700) == 0 || errno == EEXIST
                   ? 0
                   : gs_problem_set(problem, GS_EIO, "GS_DATA_DIR", "cannot create %s: %s", config->data_dir,
                                    strerror(errno));
    }
    const char *parent = getenv("TMPDIR");
    parent = parent != NULL && parent[0] != '\0' ? parent : "/tmp";
    int error = join(development->temporary, parent, "globalstate-XXXXXX", problem);
    if (error == 0 && mkdtemp(development->temporary) == NULL) {
        error = gs_problem_set(problem, GS_EIO, "TMPDIR", "cannot create a directory in %s: %s; set GS_DATA_DIR",
                               parent, strerror(errno));
    }
    if (error != 0) {
        development->temporary[0] = '\0';
        return error;
    }
    gs_serve_config_set_data_dir(config, development->temporary);
    return 0;
}

static int prepare_key(struct gs_development *development, struct gs_serve_config *config, struct gs_problem *problem) {
    int error = join(development->key_file, config->data_dir, "dev.key", problem);
    config->key_file = development->key_file;
    if (error != 0 || access(development->key_file, F_OK) == 0) {
        return error;
    }
    if (gs_leftovers_has_records(config->database_url)) {
        return gs_problem_set(problem, GS_EINVAL, "GS_DATA_DIR",
                              "the store already has data that --dev did not create in %s; use an empty store, or set "
                              "GS_REGION, GS_KEY_FILE and GS_TRUST_FILE",
                              config->data_dir);
    }
    struct gs_key_pair pair;
    error = gs_key_file_create(development->key_file, &pair, problem);
    sodium_memzero(&pair, sizeof pair);
    return error;
}

static int prepare_trust(struct gs_development *development, struct gs_serve_config *config,
                         struct gs_problem *problem) {
    struct gs_key_pair pair;
    char line[GS_TRUST_LINE_SIZE];
    int error = join(development->trust_file, config->data_dir, "dev.trust", problem);
    config->trust_file = development->trust_file;
    if (error != 0 || access(development->trust_file, F_OK) == 0) {
        return error;
    }
    error = gs_key_read(config->key_text, config->key_file, &pair, problem);
    if (error == 0) {
        const size_t length = gs_trust_line(config->region, &pair.public_key, line);
        error = gs_file_replace(development->trust_file, line, length, problem);
    }
    sodium_memzero(&pair, sizeof pair);
    return error;
}

static int prepare_secret(struct gs_development *development, struct gs_serve_config *config,
                          struct gs_problem *problem) {
    uint8_t random[GS_JWT_SECRET_MIN];
    char text[2 * sizeof random + 1];
    int error = join(development->secret_file, config->data_dir, "dev.secret", problem);
    config->jwt_secret_file = development->secret_file;
    if (error != 0 || access(development->secret_file, F_OK) == 0) {
        return error;
    }
    randombytes_buf(random, sizeof random);
    sodium_bin2hex(text, sizeof text, random, sizeof random);
    error = gs_file_write_secret(development->secret_file, text, strlen(text), problem);
    sodium_memzero(random, sizeof random);
    sodium_memzero(text, sizeof text);
    return error;
}

/* An invalid address counts as loopback here; the front that parses it reports the error. */
static bool is_exposed(const char *address) {
    struct gs_listen where;
    return gs_listen_parse(address, &where, &(struct gs_problem){0}) == 0 && !gs_listen_is_loopback(&where);
}

int gs_development_prepare(struct gs_development *development, struct gs_serve_config *config,
                           struct gs_problem *problem) {
    if (!config->has_auth_setting && !is_exposed(config->server_addr)) {
        config->auth_off = true;
        config->rate_player = config->has_rate_player ? config->rate_player : 0; /* tests are faster than players */
    }
    int error = make_directory(development, config, problem);
    error = error != 0 || config->key_file != NULL || config->key_text != NULL
                ? error
                : prepare_key(development, config, problem);
    error = error != 0 || config->trust_file != NULL || config->trust_text != NULL
                ? error
                : prepare_trust(development, config, problem);
    bool needs_secret = !config->auth_off && config->jwt_secret == NULL && config->jwt_secret_file == NULL;
    return error == 0 && needs_secret ? prepare_secret(development, config, problem) : error;
}

int gs_development_mint_token(const struct gs_serve_config *config, struct gs_buffer *token) {
    struct gs_token_keys keys;
    const int64_t now_s = (int64_t)(gs_machine_ms() / 1000);
    const struct gs_jwt_claims claims = {.subject = "developer",
                                         .scope = "admin",
                                         .issuer = config->jwt_issuer,
                                         .audience = config->jwt_audience,
                                         .issued_s = now_s,
                                         .expires_s = now_s + TOKEN_SECONDS};
    int error = gs_token_keys_read(config, &keys, &(struct gs_problem){0});
    if (error == 0) {
        error = gs_jwt_mint(&(struct gs_jwt_key){.algorithm = GS_JWT_HS256, .bytes = keys.auth.secret}, &claims, token);
    }
    gs_buffer_byte(token, '\0');
    gs_token_keys_close(&keys);
    return error;
}

static void print_token(const struct gs_serve_config *config) {
    struct gs_buffer token = {0};
    if (gs_development_mint_token(config, &token) == 0) {
        gs_print("Administrator's token (valid for 30 days):\n%s\n", (const char *)token.bytes);
    }
    gs_buffer_close(&token);
}

void gs_development_announce(const struct gs_development *development, const struct gs_serve_config *config,
                             uint16_t port) {
    const char *colon = strrchr(config->server_addr, ':');
    const int host_length = colon == NULL ? 0 : (int)(colon - config->server_addr);
    if (config->port_may_vary && colon != NULL && strtoul(colon + 1, NULL, 10) != port) {
        gs_log(GS_LOG_INFO, "other_port", "%s is in use, so this node has port %u: pass --url to other commands",
               config->server_addr, port);
    }
    gs_print("API and dashboard: http://%s%.*s:%u\n", host_length == 0 ? "localhost" : "", host_length,
             config->server_addr, port);
    gs_print("Data: %s%s\n", config->data_dir,
             development->temporary[0] != '\0' ? " (removed when the node stops; set GS_DATA_DIR to keep the data)"
                                               : "");
    if (!config->auth_off) {
        print_token(config);
    }
    (void)fflush(stdout);
}

void gs_development_close(struct gs_development *development) {
    if (development->temporary[0] != '\0') {
        gs_leftovers_remove_directory(development->temporary);
    }
}
