#include "node/sheet/row.h"
#include "node/sheet/spelled.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

/* English, German, French, Spanish. */
static const char *const months[] = {
    " jan january januar jänner janvier janv enero ene ",
    " feb february februar février févr febrero ",
    " mar march mär mrz märz mars marzo ",
    " apr april avril avr abril abr ",
    " may mai mayo ",
    " jun june juni juin junio ",
    " jul july juli juillet juil julio ",
    " aug august août agosto ago ",
    " sep sept september septembre septiembre ",
    " oct october okt oktober octobre octubre ",
    " nov november novembre noviembre ",
    " dec december dez dezember déc décembre diciembre dic ",
};

struct scan {
    const char *at;
    int numbers[3];
    int digits[3]; /* how many each has */
    char marks[2]; /* behind the first and the second */
    int month_at;  /* place of a month that is a word, or -1 */
};

static bool take_number(const char **at, int digits_max, int *ret_number, int *ret_digits) {
    int number = 0;
    int digits = 0;
    for (; **at >= '0' && **at <= '9' && digits <= digits_max; (*at)++) {
        number = number * 10 + (**at - '0');
        digits++;
    }
    *ret_number = number;
    *ret_digits = digits;
    return digits > 0 && digits <= digits_max;
}

static bool take_month(const char **at, int *ret_month) {
    char word[20] = " ";
    size_t length = 1;
    while (length < sizeof word - 2 && (((**at | 32) >= 'a' && (**at | 32) <= 'z') || (unsigned char)**at >= 128)) {
        bool is_capital = **at >= 'A' && **at <= 'Z';
        word[length++] = (char)(is_capital ? **at | 32 : **at);
        (*at)++;
    }
    word[length] = ' ';
    for (int i = 0; length > 3 && i < 12; i++) {
        if (strstr(months[i], word) != NULL) {
            *ret_month = i + 1;
            return true;
        }
    }
    return false;
}

/* Three parts with marks between them. */
static bool take_parts(struct scan *scan) {
    scan->month_at = -1;
    for (int i = 0; i < 3; i++) {
        bool is_word = scan->month_at < 0 && i < 2 && take_month(&scan->at, &scan->numbers[i]);
        scan->month_at = is_word ? i : scan->month_at;
        if (!is_word && !take_number(&scan->at, 4, &scan->numbers[i], &scan->digits[i])) {
            return false;
        }
        if (i == 2) {
            break;
        }
        scan->marks[i] = *scan->at;
        if (*scan->at == '\0' || strchr("-/., ", *scan->at) == NULL) {
            return false;
        }
        scan->at++;
        while (*scan->at == ' ') {
            scan->at++;
        }
    }
    return true;
}

/* Which part is what: year, month, day. */
static bool put_in_order(const struct scan *scan, enum gs_spelled_order order, int date[3]) {
    const int *n = scan->numbers;
    bool same_marks = scan->marks[0] == scan->marks[1];
    if (scan->month_at >= 0) {
        int day = 1 - scan->month_at;
        date[0] = n[2];
        date[1] = n[scan->month_at];
        date[2] = n[day];
        return scan->digits[2] == 4 && scan->digits[day] <= 2;
    }
    if (!same_marks || strchr("-/.", scan->marks[0]) == NULL || scan->digits[1] > 2) {
        return false;
    }
    if (scan->digits[0] == 4 && scan->digits[2] <= 2) {
        memcpy(date, n, 3 * sizeof *n);
        return true;
    }
    bool day_first = order == GS_DAY_FIRST || scan->marks[0] == '.';
    date[0] = n[2];
    date[1] = n[day_first ? 1 : 0];
    date[2] = n[day_first ? 0 : 1];
    return scan->digits[2] == 4 && scan->digits[0] <= 2;
}

static bool is_day(const int date[3]) {
    static const int days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    bool leap = date[0] % 4 == 0 && (date[0] % 100 != 0 || date[0] % 400 == 0);
    return date[0] >= 1 && date[1] >= 1 && date[1] <= 12 && date[2] >= 1 &&
           date[2] <= days[date[1] - 1] + (date[1] == 2 && leap);
}

/* "T12:30", " 2:30:15 PM", "T12:30:00.5Z"; what stands behind the seconds is kept as it is. */
static bool take_time(const char *at, char *out, size_t size) {
    int part[3] = {0};
    int digits = 0;
    at += *at == ',';
    at += *at == 'T' || *at == ' ';
    while (*at == ' ') {
        at++;
    }
    for (int i = 0; i < 3; i++) {
        if (!take_number(&at, 2, &part[i], &digits)) {
            return false;
        }
        if (*at != ':') {
            if (i == 0) {
                return false;
            }
            break;
        }
        at += i < 2;
    }
    const char *fraction = at;
    if (*at == '.') {
        for (at++; *at >= '0' && *at <= '9'; at++) {
        }
    }
    int fraction_length = (int)(at - fraction);
    at += strncmp(at, "\u202f", 3) == 0 ? 3 : strncmp(at, "\u00a0", 2) == 0 ? 2 : 0;
    while (*at == ' ') {
        at++;
    }
    if (strcasecmp(at, "am") == 0 || strcasecmp(at, "pm") == 0) {
        if (part[0] < 1 || part[0] > 12) {
            return false;
        }
        part[0] = part[0] % 12 + ((*at | 32) == 'p' ? 12 : 0);
        at += 2;
    }
    bool is_hours = (*at == '+' || *at == '-') && strlen(at) == 3 && strspn(at + 1, "0123456789") == 2; /* +00 */
    bool is_zone =
        is_hours || *at == '\0' || strcmp(at, "Z") == 0 ||
        ((*at == '+' || *at == '-') && strlen(at) == 6 && at[3] == ':' && strspn(at + 1, "0123456789:") == 5);
    int length = snprintf(out, size, "T%02d:%02d:%02d%.*s%s%s", part[0], part[1], part[2], fraction_length, fraction,
                          at, is_hours ? ":00" : "");
    return is_zone && part[0] < 24 && part[1] < 60 && part[2] < 61 && length > 0 && (size_t)length < size;
}

bool gs_spelled_date_read(struct gs_slice text, enum gs_spelled_order order, char ret_date[GS_SPELLED_MAX]) {
    char copy[40];
    char time[GS_SPELLED_MAX - 16] = "";
    int date[3];
    if (text.length < 8 || text.length >= sizeof copy || memchr(text.bytes, '\0', text.length) != NULL) {
        return false;
    }
    memcpy(copy, text.bytes, text.length);
    copy[text.length] = '\0';
    struct scan scan = {.at = copy};
    if (!take_parts(&scan) || !put_in_order(&scan, order, date) || !is_day(date)) {
        return false;
    }
    if (*scan.at != '\0' && (strchr("T ,", *scan.at) == NULL || !take_time(scan.at, time, sizeof time))) {
        return false;
    }
    snprintf(ret_date, GS_SPELLED_MAX, "%04u-%02u-%02u%s", (unsigned)date[0] % 10000, (unsigned)date[1] % 100,
             (unsigned)date[2] % 100, time);
    return true;
}

/* Where the year of two digits begins in "31.01.26", "1/31/26" or "31-Jan-26"; 0 if it is none of these. "1.2.26" is
 * rather a version. */
static size_t find_short_year(const char *text) {
    struct scan scan = {.at = text};
    if (!take_parts(&scan) || scan.digits[2] != 2 || (*scan.at != '\0' && strchr(" ,", *scan.at) == NULL)) {
        return 0;
    }
    bool has_dots = scan.marks[0] == '.' && scan.digits[0] == 2 && scan.digits[1] == 2;
    return scan.month_at >= 0 || scan.marks[0] == '/' || has_dots ? (size_t)(scan.at - text) - 2 : 0;
}

bool gs_spelled_short_date_read(struct gs_slice text, enum gs_spelled_order order, char ret_date[GS_SPELLED_MAX]) {
    char longer[48];
    if (text.length < 6 || text.length >= sizeof longer - 2) {
        return false;
    }
    memcpy(longer, text.bytes, text.length);
    longer[text.length] = '\0';
    size_t year = find_short_year(longer);
    if (year == 0) {
        return false;
    }
    longer[year] = text.bytes[year] < '3' ? '2' : '1';
    longer[year + 1] = text.bytes[year] < '3' ? '0' : '9';
    memcpy(longer + year + 2, text.bytes + year, text.length - year);
    return gs_spelled_date_read(gs_slice_make(longer, text.length + 2), order, ret_date);
}
