#include "node/sheet/spelled.h"

#include "node/sheet/split.h"

#include <globalstate/codec.h>

#include <string.h>
#include <strings.h>

/* True and false in turns. */
static const char *const switches[] = {
    "true",   "false", "wahr",   "falsch",   "vrai",   "faux",  "verdadero", "falso", "vero",  "falso",  "verdadeiro",
    "falso",  "waar",  "onwaar", "sant",     "falskt", "sand",  "falsk",     "sann",  "usann", "tosi",   "epätosi",
    "prawda", "FAŁSZ", "pravda", "nepravda", "igaz",   "hamis", "ИСТИНА",    "ЛОЖЬ",  "DOĞRU", "YANLIŞ",
};
static const char *const answers[] = {
    "yes", "no", "y", "n", "ja", "nein", "j", "n",   "oui", "non", "sí",  "no", "si",  "no", "on", "off",  "1",
    "0",   "x",  "-", "✓", "✗",  "t",    "f", "sim", "não", "да",  "нет", "Да", "Нет", "是", "否", "はい", "いいえ",
};

static bool find(struct gs_slice text, const char *const *words, size_t count, bool *ret_on) {
    for (size_t i = 0; text.length > 0 && i < count; i++) {
        if (((uint8_t)words[i][0] | 32) == (text.bytes[0] | 32) && strlen(words[i]) == text.length &&
            strncasecmp(words[i], (const char *)text.bytes, text.length) == 0) {
            *ret_on = i % 2 == 0;
            return true;
        }
    }
    return false;
}

bool gs_spelled_switch_read(struct gs_slice text, bool *ret_on) {
    return find(text, switches, sizeof switches / sizeof switches[0], ret_on);
}

bool gs_spelled_answer_read(struct gs_slice text, bool *ret_on) {
    return gs_spelled_switch_read(text, ret_on) || find(text, answers, sizeof answers / sizeof answers[0], ret_on);
}

bool gs_spelled_is_failure(struct gs_slice text) {
    static const char signs[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/!?#";
    if (text.length >= 7 && memcmp(text.bytes, "Err:", 4) == 0) {
        return true; /* LibreOffice */
    }
    if (text.length < 3 || text.bytes[0] != '#') {
        return false;
    }
    for (size_t i = 1; i < text.length; i++) {
        if (text.bytes[i] < 128 && memchr(signs, text.bytes[i], sizeof signs - 1) == NULL) {
            return false;
        }
    }
    uint8_t last = text.bytes[text.length - 1];
    return last == '!' || last == '?' || last == '#' || gs_slice_is(text, "#N/A") || gs_slice_is(text, "#NV");
}

bool gs_spelled_is_null(struct gs_slice text) {
    return text.length == 4 && (gs_slice_is(text, "NULL") || gs_slice_is(text, "null"));
}

/* "1-2", "3/4", "1.2.": a day to a spreadsheet. */
static bool is_short_day(struct gs_slice text) {
    size_t digits[2] = {0};
    int part = 0;
    for (size_t i = 0; i < text.length; i++) {
        if (text.bytes[i] >= '0' && text.bytes[i] <= '9') {
            digits[part]++;
        } else if (part == 0 && gs_sheet_is_among(text.bytes[i], "-/.")) {
            part = 1;
        } else if (i + 1 < text.length || text.bytes[i] != '.') {
            return false;
        }
    }
    return digits[0] >= 1 && digits[0] <= 2 && digits[1] >= 1 && digits[1] <= 2;
}

/* The byte that a character has in Windows' code page of the West; -1 if none. */
static int western_byte(uint32_t character) {
    static const uint16_t page[32] = {0x20ac, 0x81,   0x201a, 0x192,  0x201e, 0x2026, 0x2020, 0x2021,
                                      0x2c6,  0x2030, 0x160,  0x2039, 0x152,  0x8d,   0x17d,  0x8f,
                                      0x90,   0x2018, 0x2019, 0x201c, 0x201d, 0x2022, 0x2013, 0x2014,
                                      0x2dc,  0x2122, 0x161,  0x203a, 0x153,  0x9d,   0x17e,  0x178};
    for (int i = 0; i < 32; i++) {
        if (page[i] == character) {
            return 0x80 + i;
        }
    }
    return character < 0x80 || (character >= 0xa0 && character < 0x100) ? (int)character : -1;
}

bool gs_spelled_is_garbled(struct gs_slice text, char ret_right[GS_SPELLED_MAX]) {
    uint8_t right[GS_SPELLED_MAX * 4];
    size_t length = 0;
    bool may_be = false;
    for (size_t i = 0; !may_be && i + 3 < text.length; i++) { /* "Â", "Ã" or "â", and another such character */
        may_be =
            text.bytes[i] == 0xc3 && text.bytes[i + 2] >= 0xc2 && gs_sheet_is_among(text.bytes[i + 1], "\x82\x83\xa2");
    }
    for (size_t i = 0; may_be && i < text.length && length < sizeof right;) {
        size_t size = text.bytes[i] < 0x80 ? 1 : text.bytes[i] < 0xe0 ? 2 : 3;
        uint32_t character = size == 1 ? text.bytes[i] : text.bytes[i] & (size == 2 ? 0x1fU : 0x0fU);
        for (size_t k = 1; k < size && i + k < text.length; k++) {
            character = character << 6 | (text.bytes[i + k] & 0x3fU);
        }
        int byte = text.bytes[i] < 0xf0 ? western_byte(character) : -1;
        may_be = byte >= 0;
        right[length++] = (uint8_t)byte;
        i += size;
    }
    while (length > 0 && length == sizeof right && (right[length - 1] & 0x80) != 0) {
        length--; /* of a long text its beginning is looked at, up to an end of characters */
    }
    may_be = may_be && gs_utf8_valid(right, length);
    while (may_be && (length >= GS_SPELLED_MAX || !gs_utf8_valid(right, length))) {
        length--;
    }
    if (may_be) {
        memcpy(ret_right, right, length);
        ret_right[length] = '\0';
    }
    return may_be;
}

static bool begins_like_formula(struct gs_slice text) {
    static const char *const wide[] = {"＝", "＋", "－", "＠"};
    for (size_t i = 0; text.length >= 3 && i < sizeof wide / sizeof wide[0]; i++) {
        if (memcmp(text.bytes, wide[i], 3) == 0) {
            return true;
        }
    }
    return gs_sheet_is_among(text.bytes[0], "=+-@\t\r\n");
}

static bool is_ambiguous(struct gs_slice text) {
    struct gs_spelled_number number;
    char date[GS_SPELLED_MAX];
    bool on;
    if (text.length == 0 || begins_like_formula(text) || gs_sheet_is_among(text.bytes[0], "[{")) {
        return true;
    }
    if (gs_slice_is(text, "(null)") || gs_slice_is(text, "\\N") || gs_spelled_is_null(text) ||
        gs_spelled_is_failure(text) || gs_spelled_switch_read(text, &on) || is_short_day(text) ||
        gs_sheet_trim(text).length != text.length) {
        return true;
    }
    if (gs_spelled_is_garbled(text, date) || gs_spelled_number_read(text, '.', &number) ||
        gs_spelled_number_read(text, ',', &number)) {
        return true;
    }
    /* A plain day comes back from a spreadsheet as the same day. */
    return gs_spelled_short_date_read(text, GS_DAY_FIRST, date) ||
           gs_spelled_short_date_read(text, GS_MONTH_FIRST, date) ||
           ((gs_spelled_date_read(text, GS_DAY_FIRST, date) || gs_spelled_date_read(text, GS_MONTH_FIRST, date)) &&
            !(text.length == 10 && gs_slice_is(text, date)));
}

bool gs_spelled_needs_apostrophe(struct gs_slice text) {
    while (text.length > 0 && text.bytes[0] == '\'') {
        text = gs_slice_make(text.bytes + 1, text.length - 1);
        if (text.length == 0) {
            return true;
        }
    }
    return is_ambiguous(text);
}

bool gs_spelled_closes_quotation(struct gs_slice text) {
    const uint8_t *mark = text.length > 0 ? memchr(text.bytes, '\'', text.length) : NULL;
    return mark != NULL && mark > text.bytes && !gs_sheet_is_among(mark[-1], " (=") &&
           (mark + 1 == text.bytes + text.length || gs_sheet_is_among(mark[1], " ,.;:?)"));
}

bool gs_spelled_has_apostrophe(struct gs_slice text) {
    if (text.length == 0 || text.bytes[0] != '\'') {
        return false;
    }
    struct gs_slice rest = gs_slice_make(text.bytes + 1, text.length - 1);
    return gs_spelled_needs_apostrophe(rest) && !gs_spelled_closes_quotation(rest);
}
