#include "node/auth/weakness.h"

#include <stdbool.h>
#include <string.h>
#include <strings.h>

enum { DISTINCT_MIN = 8 };

static bool has_word(struct gs_slice secret, const char *word) {
    const size_t length = strlen(word);
    for (size_t i = 0; i + length <= secret.length; i++) {
        if (strncasecmp((const char *)secret.bytes + i, word, length) == 0) {
            return true;
        }
    }
    return false;
}

const char *gs_secret_weakness(struct gs_slice secret) {
    static const char *const words[] = {"secret",  "changeme", "change-", "change_",
                                        "example", "password", "default", "qwerty"};
    bool is_seen[256] = {false};
    size_t distinct = 0;
    size_t steps = 0;
    for (size_t i = 0; i < secret.length; i++) {
        distinct += is_seen[secret.bytes[i]] ? 0 : 1;
        is_seen[secret.bytes[i]] = true;
        steps += i > 0 && (uint8_t)(secret.bytes[i] - secret.bytes[i - 1]) <= 1 ? 1 : 0;
    }
    if (distinct < DISTINCT_MIN) {
        return "has very few different characters";
    }
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (has_word(secret, words[i])) {
            return "looks like a placeholder";
        }
    }
    bool is_pattern = 3 * steps > 2 * secret.length;
    for (size_t period = 1; period <= secret.length / 2 && period <= 24; period++) {
        is_pattern = is_pattern || memcmp(secret.bytes, secret.bytes + period, secret.length - period) == 0;
    }
    return is_pattern ? "follows a simple pattern" : NULL;
}
