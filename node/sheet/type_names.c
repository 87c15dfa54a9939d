#include "node/sheet/type_names.h"

#include "node/sheet/split.h"

#include <ctype.h>
#include <stdio.h>

enum { NAME_BYTES_MAX = 64 };

static bool read_scalar(const char *word, enum gs_sheet_kind *ret_kind) {
    static const char *const words[] = {
        [GS_SHEET_ANY] = " enum object table any map dict dictionary list array vector2 vector3 vector4 vec2 vec3 "
                         "color color32 datetime timestamp ",
        [GS_SHEET_TEXT] = " string str text char varchar fstring fname ftext ",
        [GS_SHEET_DATE] = " date ",
        [GS_SHEET_INTEGER] = " int integer long short byte sbyte uint ulong ushort bigint smallint tinyint int8 int16 "
                             "int32 int64 uint8 uint16 uint32 uint64 i8 i16 i32 i64 u8 u16 u32 u64 ",
        [GS_SHEET_NUMBER] = " number num float double decimal real single numeric float32 float64 f32 f64 ",
        [GS_SHEET_SWITCH] = " bool boolean ",
        [GS_SHEET_LIST] = "",
        [GS_SHEET_VALUE] = " json "};
    char spaced[NAME_BYTES_MAX + 3];
    (void)snprintf(spaced, sizeof spaced, " %s ", word);
    for (enum gs_sheet_kind kind = GS_SHEET_ANY; kind <= GS_SHEET_VALUE; kind++) {
        if (strstr(words[kind], spaced) != NULL) {
            *ret_kind = kind;
            return true;
        }
    }
    return false;
}

/* Copies the type of a list's elements, if `word` has one of the notations for lists. */
static bool read_list(const char *word, char ret_element[NAME_BYTES_MAX]) {
    static const char *const notations[][2] = {{"", "[]"},      {"[]", ""},       {"[", "]"},        {"list<", ">"},
                                               {"array<", ">"}, {"tarray<", ">"}, {"vector<", ">"},  {"set<", ">"},
                                               {"list[", "]"},  {"array[", "]"},  {"list,", ""},     {"array,", ""},
                                               {"list_", ""},   {"array_", ""},   {"repeated ", ""}, {"", "_list"},
                                               {"", "_array"},  {"", "list"},     {"", "array"}};
    if (strpbrk(word, "[< ") == NULL && strstr(word, "list") == NULL && strstr(word, "array") == NULL) {
        return false; /* each notation has one of these, and an export asks about every id */
    }
    for (size_t i = 0; i < sizeof notations / sizeof *notations; i++) {
        const size_t before = strlen(notations[i][0]);
        const int length = (int)strlen(word) - (int)before - (int)strlen(notations[i][1]);
        if (length > 0 && strncmp(word, notations[i][0], before) == 0 &&
            strcmp(word + before + length, notations[i][1]) == 0) {
            (void)snprintf(ret_element, NAME_BYTES_MAX, "%.*s", length, word + before);
            return true;
        }
    }
    return false;
}

bool gs_sheet_type_read(struct gs_slice text, struct gs_sheet_type *ret_type) {
    char word[NAME_BYTES_MAX] = "";
    char element[NAME_BYTES_MAX];
    struct gs_sheet_type type = {};
    /* These characters begin attributes, as in "int?", "int(11)" and "int#ref=items". */
    for (size_t i = 0; i < text.length && i + 1 < sizeof word && !gs_sheet_is_among(text.bytes[i], "?!#&("); i++) {
        word[i] = (char)tolower(text.bytes[i]);
    }
    if (read_list(word, element) && read_scalar(element, &type.element)) {
        type.kind = type.element == GS_SHEET_ANY || type.element == GS_SHEET_VALUE ? GS_SHEET_ANY : GS_SHEET_LIST;
    } else if (!read_scalar(word, &type.kind)) {
        const size_t name = strspn(word, "abcdefghijklmnopqrstuvwxyz0123456789_.");
        if (name == 0 || (strncmp(word + name, "[]", 2) != 0 && (word[name] != '<' || strchr(word, '>') == NULL))) {
            return false;
        }
    }
    *ret_type = type;
    return true;
}

bool gs_sheet_type_strip(struct gs_slice *name, struct gs_sheet_type *ret_type) {
    size_t start = name->length;
    while (start > 0 && name->bytes[start - 1] != ':') {
        start--;
    }
    struct gs_sheet_type type;
    if (start < 2 ||
        !gs_sheet_type_read(gs_sheet_trim(gs_slice_make(name->bytes + start, name->length - start)), &type) ||
        type.kind == GS_SHEET_ANY) {
        return false;
    }
    *name = gs_slice_make(name->bytes, start - 1);
    *ret_type = type;
    return true;
}
