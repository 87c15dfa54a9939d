/* `globalstate token revoke`: writes tokens into the deny list that nodes read again on SIGHUP. Lines of tokens that
 * have expired leave; everything else in the file stays as it is. */
#include "node/cli/token_revoke.h"
#include "node/auth/deny_list.h"
#include "node/auth/words.h"
#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/base/system/file.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/files.h"
#include "node/cli/options.h"
#include "node/cli/token_keys.h"

#include <globalstate/json.h>
#include <globalstate/text.h>

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { IDS_MAX = 64, CLAIMS_DEPTH = 8 };

static const char usage_line[] = "revoke [--deny-file FILE] [--jti ID]… [TOKEN]… (\"-\": a token from standard input)";

/* What the claims of a token say. Its signature is not looked at: who revokes need not have the key. */
static int read_claims(struct gs_slice token, struct gs_buffer *claims, struct gs_problem *problem) {
    const uint8_t *first = memchr(token.bytes, '.', token.length);
    const uint8_t *second =
        first == NULL ? NULL : memchr(first + 1, '.', token.length - (size_t)(first + 1 - token.bytes));
    char json[GS_JWT_TOKEN_MAX];
    size_t length = 0;
    if (second == NULL || token.length > GS_JWT_TOKEN_MAX ||
        sodium_base642bin((unsigned char *)json, sizeof json, (const char *)first + 1, (size_t)(second - first - 1),
                          NULL, &length, NULL, sodium_base64_VARIANT_URLSAFE_NO_PADDING) != 0) {
        return gs_problem_set(problem, GS_EINVAL, "", "the argument is not a token");
    }
    struct gs_problem cause = {0};
    return gs_json_parse(json, length, CLAIMS_DEPTH, claims, &cause) == 0
               ? 0
               : gs_problem_set(problem, GS_EINVAL, "", "the token's claims are not valid JSON");
}

static int64_t read_expiry(struct gs_slice value) {
    return gs_value_kind(value) == GS_KIND_INT ? gs_item_integer(value) : INT64_MAX;
}

static int add_line(struct gs_slice id, int64_t expires_s, struct gs_buffer *lines, struct gs_problem *problem) {
    if (!gs_jwt_id_valid(id)) {
        return gs_problem_set(
            problem, GS_EINVAL, "",
            "a token id must have 1 to %d printable ASCII characters, without quotes, commas, semicolons or brackets",
            GS_JWT_ID_MAX);
    }
    gs_buffer_append(lines, id.bytes, id.length);
    if (expires_s != INT64_MAX) {
        gs_buffer_printf(lines, " %" PRId64, expires_s);
    }
    gs_buffer_text(lines, "\n");
    return 0;
}

static int add_token(const char *text, struct gs_buffer *lines, struct gs_problem *problem) {
    struct gs_buffer claims = {0};
    char line[GS_JWT_TOKEN_MAX + sizeof "\xef\xbb\xbf\n"];
    int error = 0;
    if (strcmp(text, "-") == 0) {
        memset(line, '\n', sizeof line); /* the encoding is recognised by zeros, so none may be left over */
        text = fgets(line, sizeof line, stdin) != NULL ? line : "";
        error = gs_text_refuse_wide(gs_slice_make(line, sizeof line), "the standard input", problem);
    }
    struct gs_slice token = gs_text_skip_mark(gs_slice_make(text, strcspn(text, "\r\n")));
    error = error != 0 ? error : read_claims(token, &claims, problem);
    struct gs_slice map = gs_slice_make(claims.bytes, claims.length);
    struct gs_slice id = error == 0 ? gs_map_get(map, "jti") : (struct gs_slice){0};
    if (error == 0 && (id.bytes == NULL || gs_value_kind(id) != GS_KIND_STR)) {
        error =
            gs_problem_set(problem, GS_EINVAL, "",
                           "the token has no `jti` and cannot be revoked individually; replace the key that signed it");
    }
    if (error == 0) {
        error = add_line(gs_item_text(id), read_expiry(gs_map_get(map, "exp")), lines, problem);
    }
    gs_buffer_close(&claims);
    return error;
}

/* Copies the lines of the file that have not expired. */
static int copy_lines(struct gs_slice text, struct gs_buffer *out, struct gs_problem *problem) {
    struct gs_words words = {0};
    struct gs_slice rest = text;
    int64_t now_s = (int64_t)(gs_wall_ms() / 1000);
    while (true) {
        struct gs_slice before = rest;
        if (!gs_words_next(&rest, &words)) {
            return 0;
        }
        struct gs_slice line = gs_slice_make(before.bytes, before.length - rest.length);
        struct gs_arena arena = {0};
        struct gs_deny_list list = {0};
        int error = gs_deny_list_parse((const char *)line.bytes, line.length, now_s, &arena, &list, problem);
        gs_arena_close(&arena);
        if (error != 0) {
            return gs_words_refuse(&words, "expected JTI [EXPIRES]", problem);
        }
        if (words.count == 0 || list.count > 0) {
            gs_buffer_append(out, line.bytes, line.length);
            if (line.bytes[line.length - 1] != '\n') {
                gs_buffer_text(out, "\n");
            }
        }
    }
}

static int update(const char *path, const struct gs_buffer *lines, struct gs_problem *problem) {
    struct gs_buffer old = {0};
    struct gs_buffer text = {0};
    int error = access(path, F_OK) == 0 ? gs_file_read(path, GS_DENY_FILE_MAX, &old, problem) : 0;
    if (error == 0 && old.length == 0) {
        gs_buffer_text(&text, "# JTI EXPIRES (seconds since 1970)\n");
    } else if (error == 0) {
        error = copy_lines(gs_slice_make(old.bytes, old.length), &text, problem);
        gs_text_explain(gs_slice_make(old.bytes, old.length), error != 0 ? problem : NULL);
    }
    gs_buffer_append(&text, lines->bytes, lines->length);
    if (error == 0) {
        error = gs_file_replace(path, text.bytes, text.length, problem);
    }
    gs_buffer_close(&old);
    gs_buffer_close(&text);
    return error;
}

static const char *read_setting(const char *name, const char *fallback) {
    const char *value = getenv(name);
    return value != NULL && value[0] != '\0' ? value : fallback;
}

int gs_cli_token_revoke(int argc, char **argv) {
    char usual[PATH_MAX];
    const char *path =
        read_setting("JWT_DENY_FILE", gs_deny_file_default(read_setting("GS_DATA_DIR", GS_DATA_DIR_DEFAULT), usual));
    const char *ids[IDS_MAX];
    const char *tokens[IDS_MAX];
    uint32_t id_count = 0;
    struct gs_option options[] = {
        {"deny-file", "the deny list; created if missing (default: JWT_DENY_FILE, or `denied` in GS_DATA_DIR)",
         .value = &path},
        {"jti", "id of a token to revoke; repeatable", .value = ids, .max = IDS_MAX, .count = &id_count},
        {0},
    };
    const uint32_t token_count = gs_options_parse("token", usage_line, argc, argv, options, tokens, IDS_MAX);
    if (token_count + id_count == 0) {
        return gs_cli_usage("token", "%s", usage_line);
    }
    struct gs_buffer lines = {0};
    struct gs_problem problem = {0};
    int error = 0;
    for (uint32_t i = 0; i < id_count && error == 0; i++) {
        error = add_line(gs_slice_make(ids[i], strlen(ids[i])), INT64_MAX, &lines, &problem);
    }
    for (uint32_t i = 0; i < token_count && error == 0; i++) {
        error = add_token(tokens[i], &lines, &problem);
    }
    if (error == 0) {
        error = update(path, &lines, &problem);
    }
    gs_buffer_close(&lines);
    if (error != 0) {
        return gs_cli_fail("token", "%s", problem.detail);
    }
    gs_print("%u revoked in %s; give every node this list, and send SIGHUP to apply the change\n",
             (unsigned)(token_count + id_count), path);
    return 0;
}
