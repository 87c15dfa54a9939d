#include "node/cli/files.h"

#include "node/base/items.h"
#include "node/base/stray.h"

#include <globalstate/codec.h>
#include <globalstate/text.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { TRUST_FILE_MAX = 1024 * 1024, LINE_FILE_MAX = 16 * 1024 };

static int read_bytes(const char *path, size_t max, struct gs_buffer *ret_text, struct gs_problem *problem) {
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) {
        return gs_problem_set(problem, GS_EIO, path, "cannot read %s: %s", path, strerror(errno));
    }
    int error = 0;
    ssize_t got = 1;
    while (got > 0 && error == 0) {
        uint8_t chunk[4096];
        got = read(file, chunk, sizeof chunk);
        if (got < 0) {
            error = gs_problem_set(problem, GS_EIO, path, "cannot read %s: %s", path, strerror(errno));
        } else if (ret_text->length + (size_t)got > max) {
            error = gs_problem_set(problem, GS_ETOOBIG, path, "%s is larger than %zu bytes", path, max);
        } else {
            gs_buffer_append(ret_text, chunk, (size_t)got);
        }
    }
    close(file);
    return error;
}

static void shorten(struct gs_buffer *text, size_t length) {
    if (length < text->length) {
        sodium_memzero(text->bytes + length, text->length - length); /* the file may hold a secret */
        text->length = length;
    }
}

/* Removes byte-order marks, which concatenated files have on any line, and replaces a CR that ends a line by itself
 * with LF. */
static void normalize(struct gs_buffer *text) {
    size_t length = 0;
    for (struct gs_slice rest = gs_text_skip_mark(gs_contents_of(text)); rest.length > 0;) {
        const uint8_t byte = rest.bytes[0];
        const uint8_t next = rest.length > 1 ? rest.bytes[1] : 0;
        const bool ends_line = byte == '\n' || (byte == '\r' && next != '\n');
        text->bytes[length++] = ends_line ? '\n' : byte;
        rest = gs_slice_make(rest.bytes + 1, rest.length - 1);
        rest = ends_line ? gs_text_skip_mark(rest) : rest;
    }
    shorten(text, length);
}

struct position {
    size_t line, column; /* from 1; a column is a character */
};

static struct position locate(struct gs_slice text, size_t offset) {
    struct position position = {1, 1};
    for (size_t i = 0; i < offset && i < text.length; i++) {
        if (text.bytes[i] == '\n') {
            position = (struct position){position.line + 1, 1};
        } else if ((text.bytes[i] & 0xc0) != 0x80) {
            position.column++;
        }
    }
    return position;
}

/* In Windows PowerShell, `>>` appends UTF-16 to a UTF-8 file. */
static int refuse_zeros(struct gs_slice text, const char *path, struct gs_problem *problem) {
    const uint8_t *zero = text.length > 0 ? memchr(text.bytes, 0, text.length) : NULL;
    if (zero == NULL) {
        return 0;
    }
    return gs_problem_set(problem, GS_EUTF8, path,
                          "%s, line %zu: found a zero byte, as in UTF-16; the whole file must be UTF-8", path,
                          locate(text, (size_t)(zero - text.bytes)).line);
}

int gs_file_read(const char *path, size_t max, struct gs_buffer *ret_text, struct gs_problem *problem) {
    int error = read_bytes(path, max, ret_text, problem);
    normalize(ret_text);
    error = error != 0 ? error : gs_text_refuse_wide(gs_contents_of(ret_text), path, problem);
    return error != 0 ? error : refuse_zeros(gs_contents_of(ret_text), path, problem);
}

int gs_file_read_json(const char *path, size_t max, int depth_max, struct gs_buffer *ret_value,
                      struct gs_problem *problem) {
    static const char offset_label[] = " (byte "; /* the parser reports its position only in the detail */
    struct gs_buffer text = {0};
    struct gs_problem cause = {0};
    int error = gs_file_read(path, max, &text, problem);
    if (error == 0 && (error = gs_text_parse_json(gs_contents_of(&text), depth_max, ret_value, &cause)) != 0) {
        const char *label = strstr(cause.detail, offset_label);
        if (label == NULL) {
            gs_problem_set(problem, error, NULL, "%s is not valid JSON: %s", path, cause.detail);
        } else {
            char *rest = NULL;
            const struct position at = locate(gs_contents_of(&text), strtoul(label + strlen(offset_label), &rest, 10));
            gs_problem_set(problem, error, NULL, "%s is not valid JSON: %.*s (line %zu, column %zu%s%s%s", path,
                           (int)(label - cause.detail), cause.detail, at.line, at.column, rest,
                           error == GS_EDUPKEY ? ": " : "", error == GS_EDUPKEY ? cause.field : "");
        }
    }
    gs_buffer_close(&text);
    return error;
}

static void skip_line_end(struct gs_buffer *text) {
    const struct gs_slice kept = gs_stray_skip(gs_contents_of(text));
    if (kept.length > 0) {
        memmove(text->bytes, kept.bytes, kept.length);
    }
    shorten(text, kept.length);
}

static int refuse_stray(const char *stray, const char *path, struct gs_problem *problem) {
    return stray == NULL ? 0 : gs_problem_set(problem, GS_EINVAL, path, "%s %s", path, stray);
}

int gs_file_read_line(const char *path, struct gs_buffer *ret_text, struct gs_problem *problem) {
    int error = gs_file_read(path, LINE_FILE_MAX, ret_text, problem);
    if (error == 0 && !gs_utf8_valid(ret_text->bytes, ret_text->length)) {
        error = gs_problem_set(problem, GS_EUTF8, path, "cannot read %s", path);
        gs_text_explain(gs_contents_of(ret_text), problem);
    }
    skip_line_end(ret_text);
    error = error != 0 ? error : refuse_stray(gs_stray_describe(gs_contents_of(ret_text)), path, problem);
    gs_buffer_byte(ret_text, '\0');
    return error;
}

int gs_file_read_secret(const char *path, struct gs_buffer *ret_secret, struct gs_problem *problem) {
    int error = read_bytes(path, LINE_FILE_MAX, ret_secret, problem);
    /* Random bytes may begin like UTF-16 by chance, so a zero byte must confirm that. */
    if (error == 0 && ret_secret->length > 0 && memchr(ret_secret->bytes, 0, ret_secret->length) != NULL) {
        error = gs_text_refuse_wide(gs_contents_of(ret_secret), path, problem);
    }
    skip_line_end(ret_secret);
    return error != 0 ? error : refuse_stray(gs_stray_describe_secret(gs_contents_of(ret_secret)), path, problem);
}

void gs_secret_close(struct gs_buffer *secret) {
    shorten(secret, 0);
    gs_buffer_close(secret);
}

int gs_file_write_secret(const char *path, const void *bytes, size_t length, struct gs_problem *problem) {
    int file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (file < 0) {
        return gs_problem_set(problem, errno == EEXIST ? GS_EBUSY : GS_EIO, path,
                              errno == EEXIST ? "%s already exists and was not overwritten (%s)"
                                              : "cannot create %s: %s",
                              path, strerror(errno));
    }
    ssize_t written = write(file, bytes, length);
    bool complete = written == (ssize_t)length && fsync(file) == 0;
    int reason = errno;
    close(file);
    if (!complete) {
        unlink(path);
        return gs_problem_set(problem, GS_EIO, path, "cannot write %s: %s", path, strerror(reason));
    }
    return 0;
}

void gs_key_generate(struct gs_key_pair *ret_pair) {
    (void)crypto_sign_keypair(ret_pair->public_key.bytes, ret_pair->secret_key);
}

int gs_key_file_write(const char *path, const struct gs_key_pair *pair, struct gs_problem *problem) {
    uint8_t seed[GS_SEED_SIZE];
    char text[sodium_base64_ENCODED_LEN(GS_SEED_SIZE, sodium_base64_VARIANT_ORIGINAL) + 1];
    (void)crypto_sign_ed25519_sk_to_seed(seed, pair->secret_key);
    sodium_bin2base64(text, sizeof text - 1, seed, sizeof seed, sodium_base64_VARIANT_ORIGINAL);
    size_t length = strlen(text);
    text[length] = '\n';
    int error = gs_file_write_secret(path, text, length + 1, problem);
    sodium_memzero(seed, sizeof seed);
    sodium_memzero(text, sizeof text);
    return error;
}

int gs_key_file_create(const char *path, struct gs_key_pair *ret_pair, struct gs_problem *problem) {
    gs_key_generate(ret_pair);
    return gs_key_file_write(path, ret_pair, problem);
}

/* Gives a variable's value the form of a file. Many platforms allow no line breaks in a value. */
static void read_value(const char *value, struct gs_buffer *ret_text) {
    const struct gs_slice text = gs_slice_make(value, strlen(value));
    const bool is_one_line = strcspn((const char *)text.bytes, "\r\n") >= text.length;
    for (size_t i = 0; i < text.length; i++) {
        const bool is_escape = text.bytes[i] == '\\' && i + 1 < text.length && text.bytes[i + 1] == 'n';
        const bool ends_line = is_one_line && (is_escape || text.bytes[i] == ',' || text.bytes[i] == ';');
        gs_buffer_byte(ret_text, ends_line ? '\n' : text.bytes[i]);
        i += ends_line && is_escape ? 1 : 0;
    }
    normalize(ret_text);
}

static bool parse_key(const char *text, size_t length, struct gs_key_pair *ret_pair) {
    uint8_t seed[GS_SEED_SIZE];
    size_t size = 0;
    const bool is_key =
        length > 0 &&
        sodium_base642bin(seed, sizeof seed, text, length, NULL, &size, NULL, sodium_base64_VARIANT_ORIGINAL) == 0 &&
        size == sizeof seed;
    if (is_key && ret_pair != NULL) {
        gs_key_pair_from_seed(seed, ret_pair);
    }
    sodium_memzero(seed, sizeof seed);
    return is_key;
}

/* For a path that could not be read: replaces a message that would show a key. */
static void hide_key(const char *path, int error, struct gs_problem *problem) {
    const char *start = path + strspn(path, " \t\"'");
    if (parse_key(start, strcspn(start, " \t\r\n\"'"), NULL)) {
        gs_problem_set(problem, error, NULL, "the name of the file is itself a key; only GS_KEY takes a key");
    }
}

int gs_key_read(const char *text, const char *path, struct gs_key_pair *ret_pair, struct gs_problem *problem) {
    struct gs_buffer line = {0};
    const char *source = text != NULL ? "GS_KEY" : path;
    int error = text != NULL ? 0 : gs_file_read_line(path, &line, problem);
    const char *key = text != NULL ? text : (const char *)line.bytes;
    if (error != 0) {
        hide_key(path, error, problem);
    } else if (!parse_key(key, strlen(key), ret_pair)) {
        error = gs_problem_set(problem, GS_EINVAL, source, "%s does not contain a key created by `globalstate keygen`",
                               source);
    }
    gs_secret_close(&line);
    return error;
}

int gs_key_file_read(const char *path, struct gs_key_pair *ret_pair, struct gs_problem *problem) {
    return gs_key_read(NULL, path, ret_pair, problem);
}

size_t gs_trust_line(const char *region, const gs_public_key *key, char ret_line[GS_TRUST_LINE_SIZE]) {
    char text[45];
    gs_public_key_text(key, text);
    return (size_t)snprintf(ret_line, GS_TRUST_LINE_SIZE, "%s %s\n", region, text);
}

int gs_trust_of_key(const char *region, const gs_public_key *key, struct gs_trust *ret_trust,
                    struct gs_problem *problem) {
    char line[GS_TRUST_LINE_SIZE];
    return gs_trust_parse(line, gs_trust_line(region, key, line), ret_trust, problem);
}

int gs_trust_read(const char *text, const char *path, struct gs_trust *ret_trust, struct gs_problem *problem) {
    struct gs_buffer lines = {0};
    const char *source = text != NULL ? "GS_TRUST" : path;
    int error = 0;
    if (text != NULL) {
        read_value(text, &lines);
    } else {
        error = gs_file_read(path, TRUST_FILE_MAX, &lines, problem);
    }
    if (error == 0) {
        error = gs_trust_parse((const char *)lines.bytes, lines.length, ret_trust, problem);
        if (error != 0) {
            struct gs_problem cause = *problem; /* its field is the line */
            gs_problem_set(problem, error, source, "%s, %s: %s", source, cause.field, cause.detail);
            gs_text_explain(gs_contents_of(&lines), problem);
        }
    } else if (text == NULL) {
        hide_key(path, error, problem);
    }
    gs_buffer_close(&lines);
    return error;
}

int gs_trust_file_read(const char *path, struct gs_trust *ret_trust, struct gs_problem *problem) {
    return gs_trust_read(NULL, path, ret_trust, problem);
}
