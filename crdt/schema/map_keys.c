#include <globalstate/map_keys.h>

enum { DIGITS_MAX = 19 };

bool gs_schema_rule_is_below(const struct gs_schema_field *rule, const struct gs_path *path) {
    const struct gs_path *pattern = &rule->path;
    bool same = pattern->depth > path->depth;
    for (uint32_t i = 0; same && i < path->depth; i++) {
        struct gs_slice name = pattern->names[i];
        same = i == 0 && rule->rename ? gs_rename_has(rule->rename, path->names[0])
                                      : gs_slice_is(name, "*") || gs_slice_compare(name, path->names[i]) == 0;
    }
    return same;
}

unsigned gs_schema_describe_keys(const struct gs_schema *schema, const struct gs_path *path) {
    const struct gs_schema_field *own = path->depth > 0 ? gs_schema_find(schema, path) : NULL;
    if (schema == NULL || (own != NULL && own->type != GS_TYPE_MAP)) {
        return schema == NULL ? GS_KEYS_UNDECLARED : 0;
    }
    unsigned keys = own == NULL             ? 0
                    : own->has_integer_keys ? GS_KEYS_MAY_BE_MAP | GS_KEYS_INTEGERS
                                            : GS_KEYS_MAY_BE_MAP;
    for (const struct gs_schema_field *rule = schema->fields;
         schema->count > 0 && rule < schema->fields + schema->count; rule++) {
        if (gs_schema_rule_is_below(rule, path)) {
            const bool implies =
                own == NULL && (path->depth > 1 || (path->depth == 1 && !gs_slice_is(rule->path.names[0], "*")));
            keys |= GS_KEYS_MAY_BE_MAP;
            keys |= implies ? GS_KEYS_IMPLIED_MAP : 0U;
            keys |= rule->has_integer_keys ? GS_KEYS_INTEGERS_BELOW : 0U;
        }
    }
    return keys != 0 ? keys : GS_KEYS_UNDECLARED;
}

bool gs_key_read_integer(struct gs_slice name, int64_t *ret_integer) {
    const size_t sign = name.length > 0 && name.bytes[0] == '-' ? 1 : 0;
    if (name.length == sign || name.length > sign + DIGITS_MAX || (name.bytes[sign] == '0' && name.length > 1)) {
        return false;
    }
    uint64_t magnitude = 0;
    for (size_t i = sign; i < name.length; i++) {
        if (name.bytes[i] < '0' || name.bytes[i] > '9') {
            return false;
        }
        magnitude = (magnitude * 10) + (uint64_t)(name.bytes[i] - '0');
    }
    if (magnitude > (uint64_t)INT64_MAX + sign) {
        return false;
    }
    *ret_integer = sign == 0 ? (int64_t)magnitude : -(int64_t)(magnitude - 1) - 1;
    return true;
}
