/* Tells from an action's source whether it fills a table by position or by id.
 *
 * `list[#list + 1] = x` and `bag[item] = x` can build the same Lua table, which JSON then stores as a list. A table is
 * doubtful if it has received the key 1 as an id, or if it is the copy of a map and was not appended to. It gets a
 * warning if it becomes a list. So does a list that is still empty, and becomes a map. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_FILLS_H
#define GS_NODE_SCRIPT_FILLS_H

#include "node/script/diagnostics.h"
#include "node/script/tokens.h"

/* Classifies the lines of a source that Lua has compiled under the name `chunk`. */
void gs_fills_scan(lua_State *lua, const char *chunk, struct gs_slice source);

enum gs_fill {
    GS_FILL_APPEND,   /* by a function such as table.insert, or with `#` in the index */
    GS_FILL_POSITION, /* with a `+`, a numeral, or the variable of a counter, a numeric `for` or `ipairs` */
    GS_FILL_ID
};

/* Classifies the assignment that has caused the running __newindex. If its line has several, the first kind wins. */
enum gs_fill gs_fills_classify(lua_State *lua);

/* Records that the running line makes the table at `index` doubtful. */
void gs_fills_doubt(lua_State *lua, int index);
/* Returns that line, or NULL. */
const struct gs_script_site *gs_fills_find_doubt(lua_State *lua, int index);

enum { GS_FILLS_LISTS_MAX = 64, GS_FILLS_TARGETS_MAX = 8 }; /* Further names get no warning. */

/* The names to which a source appends, and the assignment that is being read. It borrows the source. */
struct gs_fills_lists {
    struct gs_slice source, names[GS_FILLS_LISTS_MAX];
    struct gs_slice words[GS_FILLS_TARGETS_MAX];   /* the latest run of names with commas between them */
    struct gs_slice targets[GS_FILLS_TARGETS_MAX]; /* that run at the latest `=` */
    uint32_t name_count, word_count, target_count, next_target;
    int depth; /* of the brackets since that `=` */
    bool is_declaring, is_at_value, is_at_default;
};

void gs_fills_find_lists(struct gs_slice source, struct gs_fills_lists *ret_lists);
/* Call it for each token of the source, in order. */
void gs_fills_follow(struct gs_fills_lists *lists, struct gs_token previous, struct gs_token token);
/* True if the latest token, `brace`, begins a table with a computed key, the empty table of one of those names, or an
 * empty default (`or {}`), which can stand for a missing list. */
bool gs_fills_notes_constructor(const struct gs_fills_lists *lists, struct gs_token brace);

#endif
