/* Tells from an action's source whether it fills a table by position or by id, and how it uses keys and lengths.
 *
 * `list[#list + 1] = x` and `bag[item] = x` can build the same Lua table, which JSON then stores as a list. A table is
 * doubtful if it has received the key 1 as an id, or if it is the copy of a map and was not appended to. It gets a
 * warning if it becomes a list.
 *
 * This guess decides results in actions without `oneKeyForm`. With that declaration, it decides only warnings, so no
 * function here may use a run's steps or memory. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_FILLS_H
#define GS_NODE_SCRIPT_FILLS_H

#include "node/script/diagnostics.h"

/* Classifies the lines of the source whose compiled function is on top of the stack. The result is in `code`. */
void gs_fills_scan(lua_State *lua, struct gs_slice source, struct gs_arena *code);

enum gs_fill {
    GS_FILL_APPEND,   /* by a function such as table.insert, or with `#` in the index */
    GS_FILL_POSITION, /* with a `+`, a numeral, or the variable of a counter, a numeric `for` or `ipairs` */
    GS_FILL_ID
};

/* Classifies the assignment that has caused the running __newindex. If its line has several, the first kind wins. */
enum gs_fill gs_fills_classify(lua_State *lua);

/* What a line does with a member that may have both forms of its key (keys.h). */
enum gs_habit {
    GS_HABIT_ADDS = 1 << 8,        /* It assigns a sum or a difference to a member. */
    GS_HABIT_ITERATES = 1 << 9,    /* It begins a loop or calls `next`. The remaining flags describe that. */
    GS_HABIT_SEES_FORMS = 1 << 10, /* It uses a key in a way that preserves its form. */
    GS_HABIT_SELECTS = 1 << 11     /* It also chooses among such keys, or lets other code do so in a copy of them. */
};

/* Returns the habits of the line that has called the running function. An unknown iteration counts as selecting. */
unsigned gs_fills_read_habits(lua_State *lua);

enum gs_use {
    GS_USE_KEYS = 16,  /* A loop converts its keys, or depends on neither their type nor their order. */
    GS_USE_LENGTH = 64 /* The result of `#` is only compared. */
};

/* True if the line that has called the running function has such a use, and no other use of keys or of `#`. */
bool gs_fills_is_harmless(lua_State *lua, enum gs_use use);

/* Records that the running line makes the table at `index` doubtful. */
void gs_fills_doubt(lua_State *lua, int index);
/* Returns that line, or NULL. */
const struct gs_script_site *gs_fills_find_doubt(lua_State *lua, int index);

#endif
