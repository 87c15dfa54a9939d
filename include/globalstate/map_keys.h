/* The keys of maps. JSON has only string keys, so an integer key is stored as its decimal digits. */
#ifndef GLOBALSTATE_MAP_KEYS_H
#define GLOBALSTATE_MAP_KEYS_H

#include <globalstate/schema.h>

/* What a schema says about the keys at a path. */
enum {
    GS_KEYS_MAY_BE_MAP = 1,     /* The field is declared as a map, or has no rule but declared members. */
    GS_KEYS_IMPLIED_MAP = 2,    /* It has no rule, and the rules of its members forbid a list. */
    GS_KEYS_INTEGERS = 4,       /* It is a map with "keys":"integer". */
    GS_KEYS_INTEGERS_BELOW = 8, /* It may contain such a map. */
    GS_KEYS_UNDECLARED = 16     /* Neither the field nor a member of it has a rule. No other flag is then set. */
};

/* Returns a combination of these flags. `schema` may be NULL. */
unsigned gs_schema_describe_keys(const struct gs_schema *schema, const struct gs_path *path);

/* True if the rule is about a field below the path. */
bool gs_schema_rule_is_below(const struct gs_schema_field *rule, const struct gs_path *path);

/* True if the name is the shortest decimal form of a 64-bit integer: "7" or "-7", but not "07", "+7" or "-0". */
bool gs_key_read_integer(struct gs_slice name, int64_t *ret_integer);

#endif
