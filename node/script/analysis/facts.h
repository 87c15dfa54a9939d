/* What one analysis (lint.h) knows about names, and what it has found. The first pass over the sources records
 * definitions, and the second one reads them and reports. The functions raise a Lua error if memory runs out. */
#ifndef GS_NODE_SCRIPT_ANALYSIS_FACTS_H
#define GS_NODE_SCRIPT_ANALYSIS_FACTS_H

#include "node/script/analysis/lint.h"
#include "node/script/analysis/lint_shapes.h"
#include "node/script/room.h"
#include "node/script/tokens.h"

#define TEXT(slice) (int)(slice).length, (const char *)(slice).bytes
#define NAME(literal) gs_slice_make(literal, sizeof(literal) - 1)

struct gs_facts {
    lua_State *lua; /* has loaded the source, and has `ctx` at stack index 1 */
    struct gs_lint *lint;
    struct gs_arena *arena;
    struct gs_slice library, source; /* the one that is being read; initially the source of `lint` */
    const struct gs_token *token;    /* the parser's position in it */
    /* These are initially zero: */
    bool reports;              /* in the second pass */
    struct gs_lint_pass *pass; /* the one that is being recorded; setting it to NULL keeps it out of the cache */
    struct gs_definition *definitions;
    uint32_t definition_count, definition_capacity, finding_capacity;
    uint32_t visits, shape_work; /* for lint_shapes.h */
    uint64_t outline_work;       /* for outline.h */
};

/* Makes room for one more item of an array in the arena. */
void gs_facts_grow(const struct gs_facts *facts, void *array, uint32_t count, uint32_t *capacity, size_t size);

void gs_facts_add_finding(struct gs_facts *facts, struct gs_lint_finding finding);
/* Returns the new finding's index plus 1, or 0 in the first pass and for a line that accepts its findings. */
[[gnu::format(printf, 4, 5)]] uint32_t gs_facts_say(struct gs_facts *facts, bool is_error, int line, const char *format,
                                                    ...);
#define gs_facts_report(facts, ...) gs_facts_say(facts, false, __VA_ARGS__) /* advice */
#define gs_facts_refuse(facts, ...) gs_facts_say(facts, true, __VA_ARGS__)  /* an error */

/* `table` is "_G" for a global and empty if it is not known. The name "*" is computed. */
void gs_facts_define(struct gs_facts *facts, struct gs_slice table, struct gs_slice name);
/* An empty `table` stands for any table. */
bool gs_facts_is_defined(struct gs_facts *facts, struct gs_slice table, struct gs_slice name);

enum { GS_FACTS_EVERY_PARAMETER = INT32_MAX }; /* a slot, like a parameter's position or a GS_SHAPE_…_RESULT */
/* Records an argument or a result of a function. Other files may call a library differently for each action, so only
 * the arguments of local functions count. */
void gs_facts_note_flow(struct gs_facts *facts, struct gs_shape function, int slot, struct gs_shape shape);
/* Returns the shape on which all arguments at a position, or all results, of a function agree. */
struct gs_shape gs_facts_find_flow(const struct gs_facts *facts, struct gs_shape function, int slot);

enum gs_fact {
    GS_FACT_GLOBAL,        /* the Lua type of the global `table`, or of its member if `name` is not empty */
    GS_FACT_LIBRARY,       /* the same for a library, which has LUA_TNONE if it is not loaded */
    GS_FACT_CONTEXT,       /* the same for `ctx` */
    GS_FACT_IS_DEFINED,    /* for gs_facts_is_defined */
    GS_FACT_IS_MISSPELLED, /* whether `name` resembles a member of the library `table` */
    GS_FACT_DECLARED_KEYS  /* the action's gs_lint_keys */
};
int gs_facts_ask(struct gs_facts *facts, enum gs_fact topic, struct gs_slice table, struct gs_slice name);

/* Calls `visit` with each loaded library as the current source. */
void gs_facts_visit_libraries(struct gs_facts *facts, void (*visit)(void *context), void *context);
/* Adds the results of this pass over the current library. Calls `read` unless the cache has them. */
void gs_facts_read_library(struct gs_facts *facts, void (*read)(void *context), void *context);

#endif
