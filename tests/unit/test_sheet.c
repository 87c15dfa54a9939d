/* Tables as people save them, read from memory. What a whole import makes of them:
 * tests/integration/cli/test_import.py. */
#include "node/sheet/column.h"
#include "node/sheet/ids.h"
#include "node/sheet/sheet.h"
#include "node/sheet/spelled.h"

#include <globalstate/json.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static ptrdiff_t read_memory(void *context, uint64_t at, void *out, size_t size) {
    const struct gs_slice *text = context;
    size_t left = at < text->length ? text->length - (size_t)at : 0;
    size_t count = left < size ? left : size;
    if (count > 0) {
        memcpy(out, text->bytes + at, count);
    }
    return (ptrdiff_t)count;
}

/* All rows: "LINE:cell|cell\n", or "LINE!what is wrong\n". Owned by the caller. */
static char *rows_of(const char *text, size_t length, const char *encoding) {
    struct gs_slice slice = gs_slice_make(text, length);
    const struct gs_sheet_source source = {read_memory, &slice};
    struct gs_sheet sheet;
    struct gs_problem problem = {0};
    struct gs_buffer out = {0};
    if (gs_sheet_open(&sheet, &source, &(struct gs_sheet_options){.id = "id", .encoding = encoding}, &problem) != 0) {
        gs_buffer_printf(&out, "%s", problem.detail);
        gs_buffer_byte(&out, '\0');
        return (char *)out.bytes;
    }
    for (int turn = 0; turn < 2; turn++) { /* the second time is like the first */
        struct gs_sheet_row row;
        out.length = 0;
        while (gs_sheet_next(&sheet, &row) == 1) {
            gs_buffer_printf(&out, "%llu%s", (unsigned long long)row.line, row.problem.code != 0 ? "!" : ":");
            gs_buffer_text(&out, row.problem.detail);
            for (uint32_t i = 0; row.problem.code == 0 && i < row.count; i++) {
                gs_buffer_text(&out, i > 0 ? "|" : "");
                gs_buffer_append(&out, row.cells[i].text.bytes, row.cells[i].text.length);
            }
            gs_buffer_byte(&out, '\n');
        }
        assert_int_equal(gs_sheet_rewind(&sheet), 0);
    }
    gs_buffer_byte(&out, '\0');
    gs_sheet_close(&sheet);
    return (char *)out.bytes;
}

#define check_rows(text, encoding, expected)                     \
    do {                                                         \
        char *found = rows_of(text, sizeof(text) - 1, encoding); \
        assert_string_equal(found, expected);                    \
        free(found);                                             \
    } while (0)

static void test_rows(void **state) {
    (void)state;
    check_rows("id,a\nx,1\n", NULL, "2:x|1\n");
    check_rows("id;a\r\nx;1,5\r\n\r\ny;\r\n", NULL, "2:x|1,5\n4:y|\n");
    check_rows("id,a\rx,1\ry,2", NULL, "2:x|1\n3:y|2\n");
    check_rows("sep=|\nid|a\nx|1,2;3\n", NULL, "3:x|1,2;3\n");
    check_rows("title\n;;\nID ;a\nx;1;;\n", NULL, "4:x|1||\n");
    check_rows("id,a\nx,\"1\"\"2\"\"\"\ny,\"a\r\nb\"\nz,3\n", NULL, "2:x|1\"2\"\n3:y|a\r\nb\n5:z|3\n");
    check_rows("id,a\nx, \"1,2\" \n", NULL, "2:x|1,2\n");
    check_rows("id,a\nx\ny,1", NULL,
               "2!has 1 cell, the header has 2: a separator is missing; a heading begins with #\n3:y|1\n");
    check_rows("id,a,b\nx,1", NULL, "2!has 2 cells, the header has 3: the file may be truncated here\n");
    check_rows("", NULL, "the file is empty");
    check_rows("a,b\n1,2\n", NULL,
               "no header row with the id column \"id\" was found; line 1 has: a, b (select the column with --id)");
}

static void test_headers(void **state) {
    (void)state;
    check_rows("id,a\n--,---\nx,1\n\nID,A\ny,2\n", NULL, "3:x|1\n6:y|2\n");
    check_rows("id,a\nx,1\na,id\ny,2\n", NULL,
               "2:x|1\n3!is the header of another table, which is not imported; save that table as a separate file\n");
    check_rows("id,a\nx,id\n", NULL, "2:x|id\n");
    check_rows("id,a,b,\n,,c,d\nx,1,2,3\n", NULL, "3:x|1|2|3\n");
    check_rows("id,a,b\n,kg,m\nx,1,2\n", NULL, "3:x|1|2\n"); /* units */
    check_rows("id,a\nstring,int\n# x,1\n// y\nRare ones,\nz,2\n#REF!,3\n", NULL, "6:z|2\n7:#REF!|3\n");
    check_rows("id,a\nx,\\N\n", NULL, "2:x|\\N\n");
}

/* What is wrong with a row costs that row alone. */
static void test_broken_quotes(void **state) {
    (void)state;
    check_rows("id,a\n\"x,1\ny,2\nz,\"3\"\n", NULL,
               "2!text follows a closing quote; inside a quoted cell, a quote must be doubled\n3:y|2\n4:z|3\n");
    check_rows("id,a\n\"x,1\ny,2\n", NULL, "2!a quote is opened and never closed\n3:y|2\n");
    check_rows("id,a\nx,\0\ny,2\n", NULL, "2!contains a zero byte, which is not valid in text\n3:y|2\n");
}

#define REMEDIES "; save the file as CSV UTF-8, or name its encoding, as in --encoding "

static void test_encodings(void **state) {
    (void)state;
    check_rows("\xef\xbb\xbfid,a\nx,\xc3\xbc\n", NULL, "2:x|ü\n");
    check_rows("\xff\xfei\0d\0,\0a\0\n\0x\0,\0\xfc\0\n\0", NULL, "2:x|ü\n");
    check_rows("\xfe\xff\0i\0d\0,\0a\0\n\0x\0,\0\xfc", NULL, "2:x|ü\n");
    check_rows("i\0d\0,\0a\0\n\0x\0,\0\xfc\0\n\0", "UTF-16LE", "2:x|ü\n");
    check_rows("i\0d\0\n\0x\0", NULL, "line 1 is not UTF-8" REMEDIES "UTF-16LE");
    check_rows("\xff\xfei\0d\0,\0a\0\n\0x\0,\0\x3d\xd8\0\xdey\0\n\0", NULL, "2:x|😀y\n");
    check_rows("id,\xc3\xa4\rx,y\rz,M\xfcller\r", NULL, "line 3 is not UTF-8" REMEDIES "WINDOWS-1252, CP932 or GBK");
    check_rows("id,a\nx,\xc3", "UTF-8", "line 2 is not UTF-8" REMEDIES "WINDOWS-1252, CP932 or GBK");
    check_rows("id,a\nx,\x81\n", "CP1252", "line 2 is not CP1252" REMEDIES "WINDOWS-1252, CP932 or GBK");
    check_rows("id,a\nx,H\xe9l\xe8ne\n", "windows-1252", "2:x|Hélène\n");
    check_rows("\xef\xbb\xbfid,a\nx,\xc3\xbc\n", "windows-1252", "2:x|ü\n");
    check_rows("id,a\nx,\x8b|\n", "SHIFT_JIS", "2:x|弓\n");
    check_rows("id,a\nx,\xe0\xe1", "CP1255", "2:x|אב\n"); /* the converter holds the last letter back */
    check_rows("id\n", "none", "unknown encoding \"none\"; `iconv -l` lists the supported encodings");
}

static void test_objects(void **state) {
    (void)state;
    check_rows("{\"id\":\"x\",\"b\":[1, 2.0]}\r\n{\"a\":\"\\u00fc\",\"id\":\"y\"}", NULL, "1:x|[1,2.0]|\n2:y||ü\n");
    check_rows("[\n{\"id\":\"x\"},\n{\"id\":\n\"y\"},]\n", NULL, "2:x\n3:y\n");
    check_rows("{\"id\":\"x\"\n{\"id\":\"y\"}\n{\"id\":\"}{\\\"\"}\n", NULL,
               "1!the object is not closed: the file may be truncated\n2:y\n3:}{\"\n");
    check_rows("[{\"id\":\"x\"},{\"id\":1e999},{\"id\":\"y\"}]", NULL,
               "1:x\n1!/id: the number is too large for a 64-bit float (byte 6)\n1:y\n");
    check_rows("[{\"id\":\"x\"}", NULL, "1:x\n1!the array is not closed: the file may be truncated here\n");
    check_rows("[Draft],,\nid,a\nx,1\n", NULL, "3:x|1\n");
}

/* Rows and characters that lie across the edges of what is read at once. */
static void test_long_file(void **state) {
    (void)state;
    enum { ROWS = 60000 };
    static const char *const ends[] = {"\n", "\r\n", "\r"};
    for (size_t end = 0; end < sizeof ends / sizeof ends[0]; end++) {
        struct gs_buffer text = {0};
        struct gs_buffer expected = {0};
        gs_buffer_printf(&text, "id,a%s", ends[end]);
        for (unsigned i = 0; i < ROWS; i++) {
            const char *fill = &"öööööööööö"[2 * (size_t)(i % 10)];
            gs_buffer_printf(&text, "%u,\"%s\"\"%s%s\"%s", i, fill, ends[end], fill, ends[end]);
            gs_buffer_printf(&expected, "%u:%u|%s\"%s%s\n", 2 + 2 * i, i, fill, ends[end], fill);
        }
        gs_buffer_byte(&expected, '\0');
        char *found = rows_of((const char *)text.bytes, text.length, NULL);
        assert_true(strcmp(found, (const char *)expected.bytes) == 0);
        free(found);
        gs_buffer_close(&text);
        gs_buffer_close(&expected);
    }
}

/* Each byte of a row is once the last that was read, wherever the edges are: the rows are as long as each other, and
 * begin one byte later in each turn. */
static void test_every_edge(void **state) {
    (void)state;
    enum { ROWS = 8000 };
    static const char row[] = "x,\"ö\"\"\r\ny\" ,z\r\n";
    for (int shift = 0; shift < (int)strlen(row); shift++) {
        struct gs_buffer text = {0};
        struct gs_buffer expected = {0};
        gs_buffer_printf(&text, "id,a,b%*s\r\n", shift, "");
        for (unsigned i = 0; i < ROWS; i++) {
            gs_buffer_text(&text, row);
            gs_buffer_printf(&expected, "%u:x|ö\"\r\ny|z\n", 2 + 2 * i);
        }
        gs_buffer_byte(&expected, '\0');
        char *found = rows_of((const char *)text.bytes, text.length, NULL);
        assert_true(strcmp(found, (const char *)expected.bytes) == 0);
        free(found);
        gs_buffer_close(&text);
        gs_buffer_close(&expected);
    }
}

/* A row without an end is given up after a mebibyte, and costs its first line. */
static void test_endless_row(void **state) {
    (void)state;
    struct gs_buffer text = {0};
    gs_buffer_text(&text, "id,a\n\"x,1\n");
    for (int i = 0; i < 200000; i++) {
        gs_buffer_printf(&text, "r%d,2\n", i);
    }
    char *found = rows_of((const char *)text.bytes, text.length, NULL);
    static const char expected[] = "2!a quote is opened and never closed\n3:r0|2\n4:r1|2\n";
    assert_memory_equal(found, expected, sizeof expected - 1);
    free(found);
    text.length = 0;
    gs_buffer_text(&text, "id,a\nx,");
    memset(gs_buffer_reserve(&text, 3 << 20), 'y', 3 << 20);
    gs_buffer_text(&text, "\nz,1\n");
    found = rows_of((const char *)text.bytes, text.length, NULL);
    assert_string_equal(found, "2!is longer than 1 MiB\n3:z|1\n");
    free(found);
    gs_buffer_close(&text);
}

static const char *number(const char *text, char mark) {
    static struct gs_spelled_number found;
    return gs_spelled_number_read(gs_slice_make(text, strlen(text)), mark, &found) ? found.text : "-";
}

static void test_numbers(void **state) {
    (void)state;
    static const struct {
        const char *text, *point, *comma;
    } cases[] = {
        {"0", "0", "0"},
        {"-12", "-12", "-12"},
        {"1,234", "1234", "1.234"},
        {"1.234", "1.234", "1234"},
        {"1,234,567.5", "1234567.5", "-"},
        {"1.234.567,5", "-", "1234567.5"},
        {"0,123", "-", "0.123"},
        {"1,23", "-", "1.23"},
        {"12,34,567", "1234567", "-"},
        {"1234,567", "-", "1234.567"},
        {"1 234,5", "-", "1234.5"},
        {"1'234.50", "1234.50", "-"},
        {"1.234,567.8", "-", "-"},
        {"(5)", "-5", "-5"},
        {"5-", "-5", "-5"},
        {"\u22125", "-5", "-5"},
        {"-5-", "-", "-"},
        {"$1,200.00", "1200", "-"},
        {"1.200,00 €", "-", "1200"},
        {"€5€", "-", "-"},
        {".5", "0.5", "-"},
        {"5.", "-", "-"},
        {"1.5E+01", "15", "-"},
        {"2.5e-07", "0.00000025", "-"},
        {"1e300", "1.0e300", "1.0e300"},
        {"12 34", "-", "-"},
        {"9223372036854775808", "9223372036854775808", "9223372036854775808"},
        {"", "-", "-"},
        {"-", "-", "-"},
        {"e5", "-", "-"},
        {"1e", "-", "-"},
        {"0x10", "-", "-"},
        {"1-2", "-", "-"},
        {"1%2", "-", "-"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_string_equal(number(cases[i].text, '.'), cases[i].point);
        assert_string_equal(number(cases[i].text, ','), cases[i].comma);
    }
}

static const char *date(const char *text, enum gs_spelled_order order) {
    static char found[GS_SPELLED_MAX];
    return gs_spelled_date_read(gs_slice_make(text, strlen(text)), order, found) ? found : "-";
}

static void test_dates(void **state) {
    (void)state;
    static const struct {
        const char *text, *day, *month;
    } cases[] = {
        {"2026-01-31", "2026-01-31", "2026-01-31"},
        {"2026/1/5", "2026-01-05", "2026-01-05"},
        {"01/02/2026", "2026-02-01", "2026-01-02"},
        {"31/1/2026", "2026-01-31", "-"},
        {"1/31/2026", "-", "2026-01-31"},
        {"1.2.2026", "2026-02-01", "2026-02-01"},
        {"29.02.2025", "-", "-"},
        {"29.02.2024", "2024-02-29", "2024-02-29"},
        {"31 Jan 2026", "2026-01-31", "2026-01-31"},
        {"31. Januar 2026", "2026-01-31", "2026-01-31"},
        {"March 5, 2026", "2026-03-05", "2026-03-05"},
        {"5-Okt-2026", "2026-10-05", "2026-10-05"},
        {"2026-01-31 14:05", "2026-01-31T14:05:00", "2026-01-31T14:05:00"},
        {"1/31/2026 2:05:09 PM", "-", "2026-01-31T14:05:09"},
        {"31.01.2026, 00:00", "2026-01-31T00:00:00", "2026-01-31T00:00:00"},
        {"2026-01-31T12:00:00.5Z", "2026-01-31T12:00:00.5Z", "2026-01-31T12:00:00.5Z"},
        {"2026-01-31T12:00:00+01:00", "2026-01-31T12:00:00+01:00", "2026-01-31T12:00:00+01:00"},
        {"2026-01-31 25:00", "-", "-"},
        {"2026-01-31 x", "-", "-"},
        {"1/2/26", "-", "-"},
        {"1.2/2026", "-", "-"},
        {"Ada 5, 2026", "-", "-"},
        {"555-12-2026", "-", "-"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_string_equal(date(cases[i].text, GS_DAY_FIRST), cases[i].day);
        assert_string_equal(date(cases[i].text, GS_MONTH_FIRST), cases[i].month);
    }
}

/* Cells with a '|' behind each, as JSON with one; or the question that the column leaves. */
static void check_column(enum gs_sheet_kind kind, const char *cells, const char *expected) {
    struct gs_sheet_column column = {.kind = kind};
    struct gs_problem problem = {0};
    struct gs_buffer out = {0};
    for (int turn = 0; turn < 2 && problem.code == 0; turn++) {
        uint64_t line = 1;
        for (const char *at = cells; *at != '\0'; at += strcspn(at, "|") + 1) {
            struct gs_sheet_cell cell = {.kind = GS_SHEET_TYPED, .text = gs_slice_make(at, strcspn(at, "|"))};
            struct gs_problem refusal = {0};
            if (gs_sheet_column_is_nothing(&column, &cell)) {
                continue;
            }
            if (turn == 0) {
                gs_sheet_column_see(&column, &cell, ++line);
            } else if (gs_sheet_column_write(&column, &cell, &out, &refusal) != 0) {
                gs_buffer_printf(&out, "(%s)", refusal.detail);
            }
            gs_buffer_text(&out, turn == 1 ? "|" : "");
        }
        if (turn == 0) {
            gs_sheet_column_decide(&column, (struct gs_sheet_locale){.order = -1}, &problem);
        }
    }
    gs_buffer_byte(&out, '\0');
    assert_string_equal(problem.code != 0 ? problem.detail : (const char *)out.bytes, expected);
    gs_buffer_close(&out);
}

static void test_columns(void **state) {
    (void)state;
    check_column(GS_SHEET_ANY, "1|2.5|-3|", "1|2.5|-3|");
    check_column(GS_SHEET_ANY, "1,234|12,5|", "1.234|12.5|");
    check_column(GS_SHEET_ANY, "1,234|12.5|", "1234|12.5|");
    check_column(GS_SHEET_ANY, "7|1,234|",
                 "1,234 (line 3) may be 1234 or 1.234, and no other cell resolves the ambiguity; specify --decimal "
                 "point or --decimal comma");
    check_column(GS_SHEET_INTEGER, "7|1,234|2,000|", "7|1234|2000|");
    check_column(GS_SHEET_INTEGER, "1.234|", "1234|");
    check_column(GS_SHEET_INTEGER, "2,000|",
                 "2,000 (line 2) may be 2000 or 2, and no other cell resolves the ambiguity; specify --decimal point "
                 "or --decimal comma");
    check_column(GS_SHEET_INTEGER, "1,5|1.5|",
                 "uses two formats: 1.5 (line 3) and 1,5 (line 2); specify --decimal point or --decimal comma");
    check_column(GS_SHEET_ANY, "007|123|", "\"007\"|\"123\"|");
    check_column(GS_SHEET_ANY, "ada|7|x|", "\"ada\"|\"7\"|\"x\"|");
    check_column(GS_SHEET_ANY, "5|7|x|", "5|7|(\"x\" is not a number)|");
    check_column(GS_SHEET_ANY, "TRUE|Falsch|", "true|false|");
    check_column(GS_SHEET_ANY, "yes|no|", "\"yes\"|\"no\"|");
    check_column(GS_SHEET_SWITCH, "yes|no|maybe|", "true|false|(\"maybe\" is neither true nor false)|");
    check_column(GS_SHEET_TEXT, "01/02/2026|31/12/2026|", "\"2026-02-01\"|\"2026-12-31\"|");
    check_column(GS_SHEET_TEXT, "01/02/2026|05/05/2026|",
                 "01/02/2026 (line 2) may be 2026-02-01 or 2026-01-02, and no other cell resolves the ambiguity; "
                 "specify --dates day-first or --dates month-first");
    check_column(GS_SHEET_TEXT, "01/02/2026|soon|", "\"01/02/2026\"|\"soon\"|");
    check_column(GS_SHEET_TEXT, "=1+1|'=1+1|''=1|'tis|", "\"=1+1\"|\"=1+1\"|\"'=1\"|\"'tis\"|");
    check_column(GS_SHEET_ANY, "5|'5|(null)|'|", "5|\"5\"|null|\"\"|");
    check_column(GS_SHEET_LIST, "a, b|c|[1]|a;b,c|7|",
                 "[\"a\",\"b\"]|[\"c\"]|[1]|(\"a;b,c\" has several kinds of separator; write the list as JSON: "
                 "[\"a\",\"b\"])|[(\"7\" has an element that may not be text; write the list as JSON, [\"7\"] or [7], "
                 "or specify --numbers COLUMN)|");
    check_column(GS_SHEET_ANY, "5|NULL|7|", "5|7|");
    check_column(GS_SHEET_ANY, "612 345 678|912 345 678|", "\"612 345 678\"|\"912 345 678\"|");
    check_column(GS_SHEET_ANY, "5|7|n/a|", "5|7|(\"n/a\" is not a number (--empty 'n/a' treats it as an empty cell))|");
    check_column(GS_SHEET_ANY, "31.01.26|",
                 "31.01.26 (line 2) has a two-digit year; specify --dates day-first or --dates month-first, or import "
                 "it unchanged with --text");
    check_column(GS_SHEET_TEXT, "1.2.26|1.12.3|", "\"1.2.26\"|\"1.12.3\"|");
    check_column(GS_SHEET_ANY, "5 €|7|6 $|",
                 "5|7|(\"6 $\" has a different currency than the first amount in the column)|");
}

static int check_fractions(const char *json) {
    return gs_spelled_check_fractions(gs_slice_make(json, strlen(json)), NULL);
}

static void test_fractions(void **) {
    assert_int_equal(check_fractions("[0.0,-0.50,100.00,1E+22,5e-324,0.30000000000000004,0.10000000000000001,true]"),
                     0);
    assert_int_equal(check_fractions("[9223372036854775807,\"\\\"0.12345678901234567890\"]"), 0);
    assert_int_equal(check_fractions("[\"\\\\\",0.12345678901234567890]"), GS_EINVAL);
    assert_int_equal(check_fractions("9007199254740993.0"), GS_EINVAL);
    assert_int_equal(check_fractions("-90000000000000.09"), GS_EINVAL);
    assert_int_equal(check_fractions("1e-400"), GS_EINVAL);
    assert_int_equal(check_fractions("1e400"), GS_EINVAL);
}

static void check_id(struct gs_sheet_ids *ids, const char *text, const char *why) {
    struct gs_problem problem = {0};
    struct gs_sheet_cell cell = {.kind = GS_SHEET_TYPED, .text = gs_slice_make(text, strlen(text))};
    int error = gs_sheet_ids_check(ids, &cell, &problem);
    assert_int_equal(error, why != NULL ? GS_EINVAL : 0);
    assert_non_null(strstr(problem.detail, why != NULL ? why : ""));
}

static void test_garbled(void **state) {
    (void)state;
    check_column(GS_SHEET_ANY, "MÃ¼ller|Müller|'MÃ¼ller|SÃO|Ã|",
                 "(\"MÃ¼ller\" seems to be \"Müller\": the file was read in the wrong encoding and then "
                 "saved)|\"Müller\"|\"MÃ¼ller\"|\"SÃO\"|\"Ã\"|");
    check_column(GS_SHEET_TEXT, "â‚¬ 5|",
                 "(\"â‚¬ 5\" seems to be \"€ 5\": the file was read in the wrong encoding and then saved)|");
}

static void test_ids(void **state) {
    (void)state;
    static const char *const seen[] = {
        "0012", "0345", "17", "ada", "ada", "bob", "123456789012345000", "12345678901234500"};
    struct gs_sheet_ids ids = {0};
    for (size_t i = 0; i < sizeof seen / sizeof seen[0]; i++) {
        struct gs_sheet_cell cell = {.kind = GS_SHEET_TYPED, .text = gs_slice_make(seen[i], strlen(seen[i]))};
        gs_sheet_ids_see(&ids, &cell);
    }
    gs_sheet_ids_decide(&ids);
    check_id(&ids, "0012", NULL);
    check_id(&ids, "17", "zeros");
    check_id(&ids, "'17", NULL);
    check_id(&ids, "ada", "several times");
    check_id(&ids, "bob", NULL);
    check_id(&ids, "123456789012345000", "lost digits");
    check_id(&ids, "1.23E+15", "digits are lost");
    check_id(&ids, "12E5", NULL);
    check_id(&ids, "1001.0", "fraction");
    check_id(&ids, "02.03.2026", "date");
    check_id(&ids, "", "no id");
    check_id(&ids, "a b", "characters from A-Z");
    ids.is_trusted = true;
    check_id(&ids, "17", NULL);
    gs_sheet_ids_close(&ids);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rows),       cmocka_unit_test(test_headers),     cmocka_unit_test(test_broken_quotes),
        cmocka_unit_test(test_encodings),  cmocka_unit_test(test_objects),     cmocka_unit_test(test_long_file),
        cmocka_unit_test(test_every_edge), cmocka_unit_test(test_endless_row), cmocka_unit_test(test_numbers),
        cmocka_unit_test(test_dates),      cmocka_unit_test(test_columns),     cmocka_unit_test(test_garbled),
        cmocka_unit_test(test_ids),        cmocka_unit_test(test_fractions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
