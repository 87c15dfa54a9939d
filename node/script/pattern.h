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
        GS_PATTERN_OPEN,     /* ( */
        GS_PATTERN_CLOSE,    /* ) */
        GS_PATTERN_POSITION, /* () */
        GS_PATTERN_BALANCED, /* %bxy: `text` is xy */
        GS_PATTERN_FRONTIER, /* %f[set] */
        GS_PATTERN_AGAIN,    /* %1: a backreference to `capture` */
    } kind;
    char repeat;          /* 0, or one of * + - ? */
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
    size_t start; /* offsets in the subject */
    size_t end;
    struct {
        size_t start;
        size_t end;
        bool is_position;
    } captures[GS_PATTERN_CAPTURES_MAX];
};

/* Returns NULL on success, or a static error message. The pattern borrows `text`. */
const char *gs_pattern_parse(struct gs_slice text, struct gs_pattern *ret_pattern);

/* The first match at or after `from` ≤ the subject's length. 1 with a match, 0 without one, -1 when `steps`, which is
 * counted down, does not suffice. */
int gs_pattern_find(const struct gs_pattern *pattern, struct gs_slice subject, size_t from, int64_t *steps,
                    struct gs_pattern_match *ret_match);

#endif
