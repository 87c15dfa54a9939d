/* Small files: keys, tokens, the trust file. */
#ifndef GS_NODE_CLI_FILES_H
#define GS_NODE_CLI_FILES_H

#include "gossip/identity.h"
#include "gossip/trust.h"

#include <globalstate/memory.h>

/* Reads a whole text file of at most `max` bytes into an empty buffer, without UTF-8 byte-order marks. GS_EIO,
 * GS_ETOOBIG, or GS_EUTF8 for UTF-16 and UTF-32, with the reason in `problem->detail`. Comments may be in any 8-bit
 * encoding. Lines that end with CR alone get LF instead. */
int gs_file_read(const char *path, size_t max, struct gs_buffer *ret_text, struct gs_problem *problem);
/* The same, parsed as JSON. A syntax error names its line and column. */
int gs_file_read_json(const char *path, size_t max, int depth_max, struct gs_buffer *ret_value,
                      struct gs_problem *problem);
/* The same as one NUL-terminated line of valid UTF-8. GS_EINVAL for a stray character (node/base/stray.h). */
int gs_file_read_line(const char *path, struct gs_buffer *ret_text, struct gs_problem *problem);

/* Reads an HS256 secret, which may be UTF-8 text or arbitrary bytes, into an empty buffer. It has the errors of
 * gs_file_read_line. */
int gs_file_read_secret(const char *path, struct gs_buffer *ret_secret, struct gs_problem *problem);
/* Overwrites and closes a buffer. */
void gs_secret_close(struct gs_buffer *secret);

/* Makes a file that only its owner may read. GS_EBUSY if it exists: a secret is never overwritten. */
int gs_file_write_secret(const char *path, const void *bytes, size_t length, struct gs_problem *problem);

/* Key files hold one line: the 32-byte seed, base64. */
int gs_key_file_read(const char *path, struct gs_key_pair *ret_pair, struct gs_problem *problem);
/* Reads `text`, the value of GS_KEY, or the file if `text` is NULL. No problem contains the key. */
int gs_key_read(const char *text, const char *path, struct gs_key_pair *ret_pair, struct gs_problem *problem);
void gs_key_generate(struct gs_key_pair *ret_pair);
/* Errors as gs_file_write_secret. */
int gs_key_file_write(const char *path, const struct gs_key_pair *pair, struct gs_problem *problem);
/* Generates a key and writes it. */
int gs_key_file_create(const char *path, struct gs_key_pair *ret_pair, struct gs_problem *problem);

enum { GS_TRUST_LINE_SIZE = GS_REGION_NAME_MAX + 47 };
/* Formats a line of the trust file, including its line break, and returns its length. `region` must be a valid name. */
size_t gs_trust_line(const char *region, const gs_public_key *key, char ret_line[GS_TRUST_LINE_SIZE]);
/* A trust file; on failure the problem names the line. GS_EIO, GS_ETOOBIG, GS_EINVAL. */
int gs_trust_file_read(const char *path, struct gs_trust *ret_trust, struct gs_problem *problem);
/* Reads `text`, the value of GS_TRUST, or the file if `text` is NULL. In a value without line breaks, a comma, a
 * semicolon or the two characters `\n` end a line. */
int gs_trust_read(const char *text, const char *path, struct gs_trust *ret_trust, struct gs_problem *problem);
/* The trust list of a region that has no peers and has never changed its key. */
int gs_trust_of_key(const char *region, const gs_public_key *key, struct gs_trust *ret_trust,
                    struct gs_problem *problem);

#endif
