/* Lua's pattern matching over bytes (Lua manual, §6.4.1), with a step budget.
 *
 * Lua's own matcher can backtrack for years without counting an instruction. This one charges a step for each byte that
 * it examines. It needs no Lua state. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_PATTERN_H
#define GS_NODE_SCRIPT_PATTERN_H

#include <globalstate/memory.h>

enum { GS_PATTERN_ITEMS_MAX = 64, GS_PATTERN_CAPTURES_MAX = 32 };

struct gs_pattern_item {
    enum {
        GS_PATTERN_ONE,      /* a byte of the class in `text`, as often as `repeat` says */
        GS_PATTERN_OPEN,     /* "(" begins a capture */
        GS_PATTERN_CLOSE,    /* ")" ends a capture */
        GS_PATTERN_POSITION, /* "()" captures the current position */
        GS_PATTERN_BALANCED, /* %bxy matches from x to the balancing y; `text` is xy */
        GS_PATTERN_FRONTIER, /* %f[set] matches between a byte outside the set and one in it */
        GS_PATTERN_AGAIN,    /* %1: a backreference to `capture` */
    } kind;
    char repeat;          /* the quantifier (* + - or ?), or 0 if there is none */
    uint8_t capture;      /* The 0-based index of the capture. */
    struct gs_slice text; /* A slice of the pattern's text. */
};

struct gs_pattern {
    bool anchored; /* ^ at the beginning */
    bool to_end;   /* $ at the end */
    uint32_t count;
    uint32_t capture_count;
    struct gs_pattern_item items[GS_PATTERN_ITEMS_MAX];
};

struct gs_pattern_match {
    size_t start; /* `start` and `end` are byte offsets in the searched string */
    size_t end;
    struct {
        size_t start;
        size_t end;
        bool is_position;
    } captures[GS_PATTERN_CAPTURES_MAX];
};

/* Returns NULL on success, or a static error message. The pattern borrows `text`. */
const char *gs_pattern_parse(struct gs_slice text, struct gs_pattern *ret_pattern);

/* Finds the first match in `subject` at or after the offset `from`, which must not exceed its length. Subtracts the
 * work from the budget `*steps`. Returns 1 for a match, 0 for none, or -1 if the budget runs out. */
int gs_pattern_find(const struct gs_pattern *pattern, struct gs_slice subject, size_t from, int64_t *steps,
                    struct gs_pattern_match *ret_match);

#endif
