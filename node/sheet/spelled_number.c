#include "node/sheet/spelled.h"

#include <globalstate/json.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CORE_MAX = 48, EXPONENT_MAX = 400 };

/* The number in plain ASCII: digits, marks, ' ' and '\'' between groups, a sign in front, an exponent. */
struct core {
    char text[CORE_MAX + 1];
    size_t length;
    bool is_negative;
};

/* Characters that stand for a plain one. */
static const struct {
    const char *wide;
    char plain;
} spellings[] = {
    {"\u2212", '-'}, {"\u2013", '-'},  {"\uff0d", '-'}, {"\uff0b", '+'}, {"\uff0e", '.'},
    {"\uff0c", ','}, {"\u2019", '\''}, {"\u00a0", ' '}, {"\u202f", ' '}, {"\u2009", ' '},
};

static const char *const currencies[] = {"€",   "$",   "£",   "¥",   "₽", "₴",  "₺",  "₹",  "₩",
                                         "EUR", "USD", "GBP", "CHF", "PLN", "zł", "Kč", "kr", "Ft"};

static bool begins(struct gs_slice text, const char *with) {
    return text.length > 0 && text.bytes[0] == (uint8_t)with[0] && text.length >= strlen(with) &&
           memcmp(text.bytes, with, strlen(with)) == 0;
}

/* One character of the text, as plain ASCII; 0 if it has no place in a number. */
static char take(struct gs_slice *text) {
    size_t size = 1;
    char plain = text->bytes[0] < 128 ? (char)text->bytes[0] : '\0';
    if (begins(*text, "\xef\xbc") && text->length > 2 && text->bytes[2] >= 0x90 && text->bytes[2] <= 0x99) {
        plain = (char)('0' + text->bytes[2] - 0x90); /* full-width digits */
        size = 3;
    }
    for (size_t i = 0; plain == '\0' && i < sizeof spellings / sizeof spellings[0]; i++) {
        if (begins(*text, spellings[i].wide)) {
            plain = spellings[i].plain;
            size = strlen(spellings[i].wide);
        }
    }
    *text = gs_slice_make(text->bytes + size, text->length - size);
    return plain != '\0' && strchr("0123456789.,-+' eE()%", plain) != NULL ? plain : '\0';
}

/* A currency's sign, which stands before all digits or behind them. */
static bool take_currency(struct gs_slice *text, struct gs_spelled_number *number) {
    uint8_t first = text->bytes[0];
    if (first < 'A' && first != '$') {
        return false; /* a digit, a mark, a blank: nearly always */
    }
    for (size_t i = 0; i < sizeof currencies / sizeof currencies[0]; i++) {
        if (begins(*text, currencies[i])) {
            size_t size = strlen(currencies[i]);
            *text = gs_slice_make(text->bytes + size, text->length - size);
            snprintf(number->currency, sizeof number->currency, "%s", currencies[i]);
            return true;
        }
    }
    return false;
}

static bool simplify(struct gs_slice text, struct core *core, struct gs_spelled_number *number) {
    bool is_closed = false; /* by what ends a number: a currency, a percent sign, a bracket */
    while (text.length > 0) {
        if (number->currency[0] == '\0' && take_currency(&text, number)) {
            is_closed = core->length > 0;
            continue;
        }
        char plain = take(&text);
        if (plain == '\0' || core->length == CORE_MAX || (is_closed && plain != ' ' && plain != ')' && plain != '-')) {
            return false;
        }
        if (plain == '%' && core->length > 0) {
            number->is_percent = true;
            is_closed = true;
        } else if (plain == '(' && core->length == 0 && !core->is_negative) {
            core->is_negative = true;
        } else if (plain == ')' && core->length > 0 && core->is_negative) {
            is_closed = true;
        } else if (plain == '%' || plain == '(' || plain == ')') {
            return false;
        } else if (plain != ' ' || core->length > 0) {
            core->text[core->length++] = plain;
        }
    }
    while (core->length > 0 && core->text[core->length - 1] == ' ') {
        core->length--;
    }
    char *sign = core->length > 1 && core->text[core->length - 1] == '-' ? &core->text[core->length - 1] : core->text;
    if (core->length > 1 && (*sign == '-' || *sign == '+')) {
        if (core->is_negative) {
            return false;
        }
        core->is_negative = *sign == '-';
        memmove(sign, sign + 1, (size_t)(core->text + core->length - sign - 1)); /* "5-" is how accounts write it */
        core->length--;
    }
    core->text[core->length] = '\0';
    return core->length > 0;
}

/* Digits up to the mark: in groups of three, or as in India three and then twos. */
static bool take_whole(const char **at, char mark, char *digits, size_t *count, bool *is_coded) {
    char group = '\0';
    size_t begin = *count;
    size_t in_group = 0;
    size_t first = 0;
    size_t between = 0; /* size of the groups between the first and the last */
    for (;; (*at)++) {
        char c = **at;
        if (c >= '0' && c <= '9') {
            digits[(*count)++] = c;
            in_group++;
            continue;
        }
        bool is_group = c != mark && c != '\0' && strchr(".,' ", c) != NULL;
        if (!is_group) {
            break;
        }
        if (in_group == 0 || in_group > 3 || (group != '\0' && (c != group || (between != 0 && between != in_group)))) {
            return false;
        }
        between = group != '\0' ? in_group : between;
        first = group == '\0' ? in_group : first;
        group = c;
        in_group = 0;
    }
    *is_coded = *count - begin > 1 && digits[begin] == '0';
    return group == '\0' || (in_group == 3 && !*is_coded && digits[begin] != '0' && first > 0 &&
                             (between == 0 || between == 3 || (between == 2 && first < 3)));
}

/* Digits with a point after the first `point` of them, as JSON has it. */
static void write_number(struct gs_spelled_number *number, bool is_negative, const char *digits, long count,
                         long point) {
    char *out = number->text;
    *out = '-';
    out += is_negative;
    long from = 0;
    while (from < count && from < point - 1 && digits[from] == '0') {
        from++;
    }
    if (point <= 0) {
        *out++ = '0';
    }
    for (long i = from; i < point; i++) {
        *out++ = i < count ? digits[i] : '0';
    }
    number->is_whole = true;
    for (long i = point > 0 ? point : 0; i < count; i++) {
        number->is_whole = number->is_whole && digits[i] == '0';
    }
    bool shows_fraction = point < count && !(number->is_whole && count - point != 1); /* 12.0 stays, 12.00 is money */
    if (shows_fraction) {
        *out++ = '.';
        for (long i = point; i < count; i++) {
            *out++ = i < 0 ? '0' : digits[i];
        }
    }
    *out = '\0';
}

static bool finish(struct gs_spelled_number *number, const struct core *core, const char *digits, long count,
                   long point, long exponent) {
    long moved = point + exponent;
    if (moved >= -8 && moved <= 24 && count - moved < CORE_MAX) {
        write_number(number, core->is_negative, digits, count, moved);
        return true;
    }
    int size = snprintf(number->text, sizeof number->text, "%s%c.%se%ld", core->is_negative ? "-" : "", digits[0],
                        count > 1 ? digits + 1 : "0", moved - 1);
    return size > 0 && (size_t)size < sizeof number->text;
}

bool gs_spelled_number_read(struct gs_slice text, char mark, struct gs_spelled_number *ret_number) {
    struct gs_spelled_number number = {0};
    struct core core = {0};
    char digits[CORE_MAX + 1] = "";
    size_t count = 0;
    if (!simplify(text, &core, &number)) {
        return false;
    }
    if (number.currency[0] != '\0' && strcmp(core.text, "-") == 0) { /* an accountant's zero: $ - */
        core.text[0] = '0';
    }
    const char *at = core.text;
    if (!take_whole(&at, mark, digits, &count, &number.is_coded)) {
        return false;
    }
    size_t point = count;
    if (*at == mark) {
        for (at++; *at >= '0' && *at <= '9'; at++) {
            digits[count++] = *at;
        }
        if (count == point) {
            return false;
        }
    }
    long exponent = 0;
    if (count > 0 && (*at == 'e' || *at == 'E')) {
        bool is_of_sheet = *at == 'E'; /* programs write a small one, and all digits */
        char *end = NULL;
        exponent = at[1] == ' ' ? EXPONENT_MAX : strtol(at + 1, &end, 10);
        if (end == NULL || end == at + 1 || exponent > EXPONENT_MAX || exponent < -EXPONENT_MAX) {
            return false;
        }
        number.has_bare_exponent = count == point && count > 1 && at[1] != '+' && at[1] != '-';
        at = end;
        number.is_cut = is_of_sheet && exponent > (long)(count - point);
    }
    if (count == 0 || *at != '\0') {
        return false;
    }
    if (!finish(&number, &core, digits, (long)count, (long)point, exponent)) {
        return false;
    }
    *ret_number = number;
    return true;
}

/* Compares the significant digits of two numbers in JSON syntax. */
static bool has_same_digits(const char *a, const char *b) {
    a += strspn(a, "-0.");
    for (b += strspn(b, "-0."); *a == *b && *a >= '0' && *a <= '9'; b += 1 + (b[1] == '.')) {
        a += 1 + (a[1] == '.');
    }
    return strspn(a, "0.") == strcspn(a, "eE") && strspn(b, "0.") == strcspn(b, "eE");
}

static bool is_rounded(const char *number) {
    const double value = strtod(number, nullptr);
    struct gs_buffer forms = {};
    gs_buffer_printf(&forms, "%.17g%c", value, 0);
    const size_t shortest = forms.length;
    gs_json_write_double(value, &forms);
    gs_buffer_byte(&forms, 0);
    const char *text = (const char *)forms.bytes;
    const bool is = (!has_same_digits(number, text) && !has_same_digits(number, text + shortest));
    gs_buffer_close(&forms);
    return is;
}

int gs_spelled_check_fractions(struct gs_slice json, struct gs_problem *problem) {
    char number[1025]; /* gs_json_parse accepts no longer one */
    bool in_string = false;
    for (size_t at = 0, length = 0; at <= json.length; at++) {
        const char c = at < json.length ? (char)json.bytes[at] : ' ';
        const bool continues = !in_string && length + 1 < sizeof number &&
                               ((c >= '0' && c <= '9') || c == '-' || (length > 0 && strchr(".eE+", c) != nullptr));
        number[length] = continues ? c : '\0';
        if (!continues && length > 0 && strpbrk(number, ".eE") != nullptr && is_rounded(number)) {
            return gs_problem_set(problem, GS_EINVAL, "",
                                  "%.60s has more digits than a double keeps; round it, or import it as text", number);
        }
        length = continues ? length + 1 : 0;
        in_string ^= c == '"';
        at += in_string && c == '\\';
    }
    return 0;
}
