/* Hash functions, from the operating system on Windows and from libcrypto elsewhere. They are separate from system.h so
 * that programs that compute no hash need not link libcrypto. */
#ifndef GS_CLIENTS_C_DIGEST_H
#define GS_CLIENTS_C_DIGEST_H

#include <stdbool.h>
#include <stdint.h>

enum { GS_SHA1_SIZE = 20, GS_SHA256_SIZE = 32 };

/* These hash a text without its NUL. They return false if resources run out. */
bool gs_text_sha1(const char *text, uint8_t ret_digest[GS_SHA1_SIZE]);
bool gs_text_sha256(const char *text, uint8_t ret_digest[GS_SHA256_SIZE]);

#endif
