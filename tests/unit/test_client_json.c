/* The C client looks into documents: what is there is found, and no text leads it out of itself. */
#include "clients/c/src/client.h"
#include "clients/c/src/json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static const char *const DOCUMENT =
    "{\"state\":{\"gold\":-70,\"items\":[\"sword\",{\"n\":[ 1 , 2 "
    "]}],\"a/b~c\":true,\"\":0,\"big\":9223372036854775807,"
    "\"name\":\"Z\\u00f6e \\\"\\ud83d\\ude00\\\" \\n\\\\\",\"\\\"k\\\"\":1.5},\"next\" : \"2.0\",\"more\":false}";

static void test_find(void **state) {
    char text[32];
    size_t length = 0;
    (void)state;
    assert_int_equal(gs_json_find_integer(DOCUMENT, "/state/gold", 0), -70);
    assert_int_equal(gs_json_find_integer(DOCUMENT, "/state/big", 0), INT64_MAX);
    assert_int_equal(gs_json_find_integer(DOCUMENT, "/state/items/1/n/1", 0), 2);
    assert_int_equal(gs_json_find_integer(DOCUMENT, "/state/", 7), 0);
    assert_int_equal(gs_json_find_integer(DOCUMENT, "/state/\"k\"", 7), 7); /* no integer */
    assert_true(gs_json_find_text(DOCUMENT, "/state/items/0", text, sizeof text));
    assert_string_equal(text, "sword");
    assert_true(gs_json_find_text(DOCUMENT, "/state/name", text, sizeof text));
    assert_string_equal(text, "Zöe \"😀\" \n\\");
    assert_false(gs_json_find_text(DOCUMENT, "/state/name", text, 8));
    assert_string_equal(text, "");
    assert_false(gs_json_find_text(DOCUMENT, "/more", text, sizeof text));
    assert_memory_equal(gs_json_find(DOCUMENT, "/state/a~1b~0c", &length), "true", 4);
    assert_int_equal(length, 4);
    assert_ptr_equal(gs_json_find(DOCUMENT, "", &length), DOCUMENT);
    assert_int_equal(length, strlen(DOCUMENT));
    static const char *const absent[] = {"/stat",          "/states",           "/state/gold/x", "/state/items/2",
                                         "/state/items/x", "/state/items/0x",   "/state/items/", "/state/a~1b",
                                         "state",          "/state/items/-1/n", "/next/0"};
    for (size_t i = 0; i < sizeof absent / sizeof absent[0]; i++) {
        assert_null(gs_json_find(DOCUMENT, absent[i], &length));
    }
}

/* Cut at each place, and with each byte replaced: memory behind the text is not touched, and every walk ends. */
static void test_broken(void **state) {
    static const char *const pointers[] = {"/state/name", "/state/items/1/n/1", "/next", "/state/a~1b~0c"};
    size_t whole = strlen(DOCUMENT);
    char text[64];
    (void)state;
    for (size_t length = 0; length <= whole; length++) {
        for (size_t with = 0; with < 6; with++) {
            char *broken = malloc(length + 1);
            assert_non_null(broken);
            memcpy(broken, DOCUMENT, length);
            broken[length] = '\0';
            if (length > 0 && with > 0) {
                broken[length - 1] = "\"\\{]:"[with - 1];
            }
            for (size_t i = 0; i < 4; i++) {
                (void)gs_json_find_text(broken, pointers[i], text, sizeof text);
                (void)gs_json_find_integer(broken, pointers[i], 0);
            }
            (void)gs_is_repeatable(broken);
            free(broken);
        }
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_find), cmocka_unit_test(test_broken)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
