/* Splits a Lua source into tokens, without its comments. syntax.c has the implementation. */
#ifndef GS_NODE_SCRIPT_TOKENS_H
#define GS_NODE_SCRIPT_TOKENS_H

#include <globalstate/memory.h>

#include <stdbool.h>

enum gs_token_kind {
    GS_TOKEN_END,
    GS_TOKEN_WORD, /* a name or a keyword */
    GS_TOKEN_NUMBER,
    GS_TOKEN_STRING,
    GS_TOKEN_SYMBOL
};

struct gs_token {
    enum gs_token_kind kind;
    struct gs_slice text; /* points into the source; a string includes its quotes */
    int line;
    size_t end;   /* the offset after the token */
    int end_line; /* the line at that offset */
};

/* Returns the token after `previous`, or the first token if `previous` is zeroed. The source need not be valid. */
struct gs_token gs_token_next(struct gs_slice source, struct gs_token previous);

/* True if the text is one of the `words`, which single spaces separate. */
bool gs_token_is_any(struct gs_slice text, const char *words);

/* Returns how tightly a binary operator binds, from 1 for `or`, and 0 for any other token. */
int gs_token_priority(struct gs_token token);
enum { GS_TOKEN_UNARY_PRIORITY = 10 }; /* Only `^` binds more tightly than a unary operator. */

/* Returns the value of a quoted string that has no escapes, and an empty slice for any other token. */
struct gs_slice gs_token_plain_text(struct gs_token token);

/* True if `line`, which is that of `token` or an earlier one, has the comment "-- strict: accept". */
bool gs_token_accepts_warnings(struct gs_slice source, struct gs_token token, int line);

#endif
