/* The tokens of several valid Lua sources with their nesting, for an analysis that follows a value backward.
 *
 * A position is the index of a token, and 0 means none. Empty tokens surround each source, so a caller may look up to
 * three tokens to either side.
 *
 * Its scopes are coarser than Lua's: a local lasts until the `end` or `until` of its block, even across an `else`.
 * Private to node/script/. */
#ifndef GS_NODE_SCRIPT_ANALYSIS_OUTLINE_H
#define GS_NODE_SCRIPT_ANALYSIS_OUTLINE_H

#include "node/script/analysis/facts.h"

struct gs_outline_source {
    struct gs_slice library, text;
};

struct gs_outline_variable {
    enum { GS_VARIABLE_GLOBAL, GS_VARIABLE_LOCAL, GS_VARIABLE_LOOP, GS_VARIABLE_PARAMETER } kind;
    uint32_t name;  /* in its declaration; 0 for a global */
    uint32_t index; /* among the names of that declaration */
    uint32_t value; /* a local's initial value, or the expression after `in`; or 0 */
    uint32_t end;   /* of its scope */
};

struct gs_outline_token {
    struct gs_token token;
    const struct gs_outline_source *source;
    uint32_t outer;   /* the bracket, block or source that contains the token, or that the token closes */
    uint32_t closing; /* of a token that opens one of these; otherwise 0 */
    uint32_t marks;   /* for the caller; initially 0 */
    /* The index has these positions for a word: */
    uint32_t next_same;              /* the same word */
    uint32_t next_definition;        /* the same word as the name of a function's definition */
    uint32_t next_use, previous_use; /* the same variable, or the same member in `variable.member` */
    uint32_t declaration;            /* of the variable that the word would name here */
    uint32_t scope;                  /* the innermost declaration of the word before it, even if not yet in effect */
};

/* Zero-initialize it, and set `facts`. The functions raise a Lua error if memory runs out, or at the limit of work. */
struct gs_outline {
    struct gs_outline_token *tokens;
    uint32_t count, capacity;
    struct gs_outline_chain *chains; /* a hash table */
    uint32_t chain_mask;
    struct gs_facts *facts;
};

/* Adds the current source of `facts`, and borrows its texts. */
void gs_outline_add(struct gs_outline *outline);
/* Builds the index, after the last source has been added. */
void gs_outline_index(struct gs_outline *outline);

/* True if the token is one of the `words`, which single spaces separate. */
bool gs_outline_is(const struct gs_outline *outline, uint32_t at, const char *words);
bool gs_outline_is_same(const struct gs_outline *outline, uint32_t a, uint32_t b);
bool gs_outline_is_operator(const struct gs_outline *outline, uint32_t at); /* a binary one */

/* These return the position after a token with all that it opens, after an operand, and after an expression. */
uint32_t gs_outline_skip(const struct gs_outline *outline, uint32_t at);
uint32_t gs_outline_skip_operand(const struct gs_outline *outline, uint32_t at);
uint32_t gs_outline_skip_expression(const struct gs_outline *outline, uint32_t at);

/* Returns the expression at `index` of the list that begins at `first`, or 0. */
uint32_t gs_outline_expression(const struct gs_outline *outline, uint32_t first, uint32_t index);

/* Returns the expression that a statement assigns to the operand at `at`, or 0 if it is not the target of one. */
uint32_t gs_outline_assigned(const struct gs_outline *outline, uint32_t at);

/* Returns the keyword `function` of the innermost function around a token, or the start of its source. */
uint32_t gs_outline_function(const struct gs_outline *outline, uint32_t at);
/* Returns the parenthesis before the parameters of the function whose keyword is at `function`. */
uint32_t gs_outline_parameters(const struct gs_outline *outline, uint32_t function);
/* Returns the keyword of the function that is defined under the name at `at`, or 0. */
uint32_t gs_outline_definition(const struct gs_outline *outline, uint32_t at);

/* The remaining functions need the index. This one finds the declaration of the name at `at`. */
struct gs_outline_variable gs_outline_variable(const struct gs_outline *outline, uint32_t at);

/* These return the start of a chain, or 0: of the word at `at`, of the definitions under it, and of the uses of a
 * variable, or of its member if `member` is not 0. */
uint32_t gs_outline_first_same(const struct gs_outline *outline, uint32_t at);
uint32_t gs_outline_first_definition(const struct gs_outline *outline, uint32_t at);
uint32_t gs_outline_first_use(const struct gs_outline *outline, uint32_t name, uint32_t member);

#endif
