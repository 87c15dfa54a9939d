/* The image of a table (node/model/data_table.h): its readers stay inside any damaged image, and return valid rows. */
#include "node/base/items.h"
#include "node/model/data_table.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static const char rows_json[] =
    "[{\"id\":\"b\",\"n\":1,\"s\":{\"a\":2}},{\"id\":\"a\",\"n\":1},{\"id\":\"c\",\"n\":\"x\"}]";

static int only_page(void *context, uint32_t number, struct gs_slice *ret_bytes) {
    assert_int_equal(number, 0);
    *ret_bytes = *(const struct gs_slice *)context;
    return 0;
}

static void append_rows(struct gs_data_table *table, int error, const struct gs_data_rows *rows,
                        struct gs_buffer *json) {
    for (uint32_t i = 0; error == 0 && i < rows->count && i < 8; i++) {
        struct gs_buffer row = {0};
        error = gs_data_table_row(table, rows, i, &row);
        if (error == 0) {
            assert_int_equal(gs_value_kind(gs_contents_of(&row)), GS_KIND_MAP);
            gs_json_write(gs_contents_of(&row), json);
        }
        gs_buffer_close(&row);
    }
    assert_true(error == 0 || error == GS_EFORMAT);
}

/* Appends what three lookups and the ids yield. The copy lets a sanitizer see any read past the end. */
static void read_all(const uint8_t *bytes, size_t length, struct gs_buffer *json) {
    uint8_t *copy = malloc(length + (length == 0));
    assert_non_null(copy);
    memcpy(copy, bytes, length);
    struct gs_slice image = gs_slice_make(copy, length);
    struct gs_data_table table = {.page = only_page, .context = &image, .page_count = 1};
    struct gs_data_rows rows = {0};
    struct gs_buffer ids = {0};
    if (gs_data_table_open(&table) == 0) {
        append_rows(&table, gs_data_table_find(&table, gs_characters_of("c"), &rows), &rows, json);
        append_rows(&table, gs_data_table_select(&table, gs_characters_of("n"), gs_characters_of("\x01"), &rows), &rows,
                    json);
        append_rows(&table, gs_data_table_select(&table, gs_characters_of("s.a"), gs_characters_of("\x03"), &rows),
                    &rows, json);
        if (gs_data_table_ids(&table, &ids) == 0) {
            gs_json_write(gs_contents_of(&ids), json);
        }
    }
    gs_buffer_close(&ids);
    gs_data_table_close(&table);
    free(copy);
}

static void test_a_whole_image_is_read_and_no_damage_escapes_it(void **state) {
    struct gs_buffer rows = {0};
    struct gs_buffer image = {0};
    struct gs_buffer json = {0};
    (void)state;
    assert_int_equal(gs_json_parse(rows_json, strlen(rows_json), 4, &rows, NULL), 0);
    assert_int_equal(gs_data_table_write(gs_contents_of(&rows), &image), 0);
    read_all(image.bytes, image.length, &json);
    gs_buffer_byte(&json, '\0');
    assert_string_equal((const char *)json.bytes,
                        "{\"id\":\"c\",\"n\":\"x\"}{\"id\":\"b\",\"n\":1,\"s\":{\"a\":2}}{\"id\":\"a\",\"n\":1}"
                        "[\"a\",\"b\",\"c\"]");
    for (size_t at = 0; at < image.length; at++) {
        const uint8_t whole = image.bytes[at];
        for (unsigned byte = 0; byte <= UINT8_MAX; byte++) {
            image.bytes[at] = (uint8_t)byte;
            json.length = 0;
            read_all(image.bytes, image.length, &json);
        }
        image.bytes[at] = whole;
        read_all(image.bytes, at, &json);
    }
    gs_buffer_close(&rows);
    gs_buffer_close(&image);
    gs_buffer_close(&json);
}

/* The values are repeated, so the bound is as close as it can be. */
static void test_the_bound_of_the_rows_is_just_below_the_image(void **state) {
    struct gs_buffer json = {0};
    struct gs_buffer rows = {0};
    struct gs_buffer image = {0};
    size_t bound = 0;
    (void)state;
    for (int i = 0; i < 1000; i++) {
        gs_buffer_printf(&json, "%c{\"id\":\"r%d\",\"list\":[1],\"map\":{},\"n\":1}", i == 0 ? '[' : ',', i);
    }
    gs_buffer_byte(&json, ']');
    assert_int_equal(gs_json_parse((const char *)json.bytes, json.length, 4, &rows, NULL), 0);
    assert_int_equal(gs_data_table_write(gs_contents_of(&rows), &image), 0);
    for (struct gs_items row = gs_items_of(gs_contents_of(&rows)); gs_items_next(&row);) {
        bound += gs_data_table_row_bytes(row.value);
    }
    assert_in_range(bound, image.length - 200, image.length);
    gs_buffer_close(&json);
    gs_buffer_close(&rows);
    gs_buffer_close(&image);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_whole_image_is_read_and_no_damage_escapes_it),
                                       cmocka_unit_test(test_the_bound_of_the_rows_is_just_below_the_image)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
