/* Parts of collections: every question, after random changes on two replicas, against one that is answered from the
 * whole state by passing over all of it. */
#include "tests/unit/random.h"
#include "tests/unit/replica_fixture.h"

#include "crdt/encoding/number.h"

#include <globalstate/entries.h>
#include <globalstate/fields.h>
#include <globalstate/json_document.h>

#include <stdio.h>

enum { ROUNDS = 1500, ENTRIES_MAX = 2000 };

/* The fields that the test writes. Both registers show an array. */
enum { BOARD, SET, SET_RW, MAP, LIST, REGISTER, ROOT, KINDS };
static const char *const paths[KINDS] = {"/board", "/set", "/bans", "/bag", "/list", "/plain", ""};

static struct gs_path path_of(int kind, struct gs_arena *arena) {
    struct gs_path path;
    assert_int_equal(gs_path_parse(gs_slice_make(paths[kind], strlen(paths[kind])), arena, &path), 0);
    return path;
}

/* An entry as the whole state has it: what is compared with the answer, and what is asked for. */
struct entry {
    struct gs_slice json;
    struct gs_slice member;
    int64_t score;
};

struct naive {
    struct entry entries[ENTRIES_MAX];
    uint32_t count;
};

static void print_entry(int kind, uint32_t place, struct gs_slice key, struct gs_slice value, struct gs_arena *arena,
                        struct entry *entry) {
    struct gs_buffer out = {0};
    gs_json_object(&out, NULL);
    if (kind == BOARD) {
        entry->member = gs_map_text(value, "member");
        assert_true(gs_integer_read(gs_map_get(value, "score"), &entry->score));
        gs_json_uint(&out, "rank", place + 1);
        gs_json_slice(&out, "member", entry->member);
        gs_json_int(&out, "score", entry->score);
    } else {
        if (kind == MAP || kind == ROOT) {
            entry->member = key;
            gs_json_slice(&out, "key", key);
        } else if (kind == LIST || kind == REGISTER) {
            gs_json_uint(&out, "index", place);
        } else {
            struct gs_reader reader;
            gs_reader_init(&reader, value.bytes, value.length);
            entry->member = gs_read_str(&reader, SIZE_MAX);
        }
        gs_json_value(&out, "value", value);
    }
    gs_json_end_object(&out);
    assert_int_equal(out.failed, 0);
    entry->json = gs_slice_make(gs_arena_copy(arena, out.bytes, out.length), out.length);
    gs_buffer_close(&out);
}

/* The whole collection, from what the state shows. */
static void read_whole(const struct gs_aggregate *state, int kind, struct gs_arena *arena, struct naive *naive) {
    struct gs_buffer bytes = {0};
    struct gs_path path = path_of(kind, arena);
    naive->count = 0;
    if (kind == ROOT) {
        assert_int_equal(gs_aggregate_write_value(state, &bytes), 0);
    } else if (gs_aggregate_field(state, &path, &bytes) == 0) {
        return;
    }
    const void *copy = gs_arena_copy(arena, bytes.bytes, bytes.length);
    struct gs_reader reader;
    gs_reader_init(&reader, copy, bytes.length);
    reader.nodes_left = UINT32_MAX;
    bool is_map = gs_peek_kind(&reader) == GS_KIND_MAP;
    naive->count = is_map ? gs_read_map(&reader, UINT32_MAX) : gs_read_array(&reader, UINT32_MAX);
    assert_true(naive->count <= ENTRIES_MAX);
    for (uint32_t i = 0; i < naive->count; i++) {
        struct gs_slice key = is_map ? gs_read_str(&reader, SIZE_MAX) : (struct gs_slice){0};
        print_entry(kind, i, key, gs_skip_value(&reader), arena, &naive->entries[i]);
    }
    gs_buffer_close(&bytes);
}

/* What of it is asked for, by looking at each entry. */
static void answer_naively(const struct naive *naive, const struct gs_entries_wanted *wanted, struct gs_buffer *out) {
    uint32_t fit[ENTRIES_MAX];
    uint32_t count = 0;
    uint64_t first = 0;
    for (uint32_t i = 0; i < naive->count; i++) {
        const struct entry *entry = &naive->entries[i];
        bool fits = !wanted->has_scores || (entry->score >= wanted->min_score && entry->score <= wanted->max_score);
        bool named = !wanted->members;
        for (uint32_t j = 0; j < wanted->member_count; j++) {
            named = named || gs_slice_compare(wanted->members[j], entry->member) == 0;
        }
        if (fits && named) {
            fit[count++] = i;
        }
    }
    uint32_t limit = wanted->members ? count : wanted->limit;
    if (wanted->around) {
        uint32_t at = 0;
        while (at < count && gs_slice_compare(naive->entries[fit[at]].member, *wanted->around) != 0) {
            at++;
        }
        bool is_in = at < count;
        first = at > limit / 2 ? at - limit / 2 : 0;
        while (is_in && first > 0 && count - first < limit) {
            first--;
        }
        first = is_in ? first : count;
    } else if (!wanted->members) {
        while (first < count && fit[first] + 1 < wanted->from) {
            first++;
        }
    }
    gs_json_object(out, NULL);
    gs_json_uint(out, "total", naive->count);
    gs_json_array(out, "entries");
    uint64_t i = first;
    for (; i < count && i - first < limit; i++) {
        gs_json_raw(out, NULL, naive->entries[fit[i]].json);
    }
    gs_json_end_array(out);
    if (i > first && i < count) {
        gs_json_uint(out, "next", fit[i - 1] + 2);
    }
    gs_json_end_object(out);
}

/* Takes the cursor, which is opaque, out of a response. A page has one exactly if it has a `next`. */
static void cut_cursor(struct gs_buffer *response, struct gs_buffer *ret_cursor) {
    static const char name[] = ",\"cursor\":\"";
    gs_buffer_byte(response, '\0');
    char *at = strstr((char *)response->bytes, name);
    assert_int_equal(at != NULL, strstr((char *)response->bytes, "\"next\":") != NULL);
    if (at && ret_cursor) {
        gs_buffer_append(ret_cursor, at + strlen(name), strcspn(at + strlen(name), "\""));
    }
    if (at) {
        memcpy(at, "}", 2);
    }
}

static void ask(const struct gs_aggregate *state, int kind, const struct gs_entries_wanted *wanted,
                const struct naive *naive, struct gs_arena *arena) {
    struct gs_buffer got = {0}, expected = {0};
    struct gs_path path = path_of(kind, arena);
    struct gs_problem problem = {0};
    int error = gs_aggregate_write_entries(state, NULL, &path, wanted, &got, &problem);
    bool has_names = kind != LIST && kind != REGISTER;
    bool can = naive->count == 0 ||
               ((has_names || (!wanted->around && !wanted->members)) && (kind == BOARD || !wanted->has_scores));
    assert_int_equal(error, can ? 0 : GS_ETYPE);
    if (can) {
        answer_naively(naive, wanted, &expected);
        cut_cursor(&got, NULL);
        for (char *id = NULL; kind == LIST && (id = strstr((char *)got.bytes, "\"id\":"));) { /* the state has no ids */
            const char *rest = strchr(id, ',') + 1;
            memmove(id, rest, strlen(rest) + 1);
        }
        gs_buffer_byte(&expected, '\0');
        assert_string_equal((char *)got.bytes, (char *)expected.bytes);
    } else {
        assert_string_equal(problem.field, "path");
    }
    gs_buffer_close(&got);
    gs_buffer_close(&expected);
}

static struct gs_slice some_member(const struct naive *naive, struct random *random) {
    static const char absent[] = "nobody";
    return naive->count > 0 && random_below(random, 8) > 0 ? naive->entries[random_below(random, naive->count)].member
                                                           : gs_slice_make(absent, sizeof(absent) - 1);
}

static int compare_ascending(const void *a, const void *b) {
    const struct entry *x = a;
    const struct entry *y = b;
    return x->score != y->score ? (x->score < y->score ? -1 : 1) : gs_slice_compare(x->member, y->member);
}

static void sort_ascending(struct naive *naive, struct gs_arena *arena) {
    qsort(naive->entries, naive->count, sizeof(*naive->entries), compare_ascending);
    for (uint32_t i = 0; i < naive->count; i++) {
        struct entry *entry = &naive->entries[i];
        char json[96];
        snprintf(json, sizeof(json), "{'member':'%.*s','score':%d}", (int)entry->member.length,
                 (const char *)entry->member.bytes, (int)entry->score);
        print_entry(BOARD, i, (struct gs_slice){0}, value_of(arena, json), arena, entry);
    }
}

static void ask_everything(const struct gs_aggregate *state, int kind, struct random *random, struct naive *naive) {
    struct gs_arena arena = {0};
    struct gs_slice members[5];
    read_whole(state, kind, &arena, naive);
    uint64_t from = 1 + random_below(random, naive->count + 3);
    uint32_t limit = 1 + random_below(random, 12);
    struct gs_slice one = some_member(naive, random);
    for (int i = 0; i < 5; i++) {
        members[i] = some_member(naive, random);
    }
    int64_t min = (int64_t)random_below(random, 60) - 30;
    int64_t max = (int64_t)random_below(random, 60) - 30;
    const struct gs_entries_wanted questions[] = {
        {.from = 1, .limit = limit},
        {.from = from, .limit = limit},
        {.from = 1, .limit = limit, .around = &one},
        {.from = 1, .limit = limit, .members = members, .member_count = 5},
        {.from = 1, .limit = limit, .has_scores = true, .min_score = min, .max_score = max},
        {.from = from, .limit = limit, .has_scores = true, .min_score = INT64_MIN, .max_score = max},
        {.from = 1, .limit = limit, .around = &one, .has_scores = true, .min_score = min, .max_score = INT64_MAX},
    };
    for (size_t i = 0; i < sizeof(questions) / sizeof(questions[0]); i++) {
        ask(state, kind, &questions[i], naive, &arena);
    }
    if (kind == BOARD) {
        sort_ascending(naive, &arena);
    }
    for (size_t i = 0; kind == BOARD && i < sizeof(questions) / sizeof(questions[0]); i++) {
        struct gs_entries_wanted ascending = questions[i];
        ascending.order = GS_ORDER_ASCENDING;
        ask(state, kind, &ascending, naive, &arena);
    }
    gs_arena_close(&arena);
}

/* More boards and sets than lists, and names that are used again. */
static void change(struct replica *replica, struct random *random, struct gs_arena *arena) {
    char op[128];
    unsigned name = random_below(random, 400);
    int score = (int)random_below(random, 60) - 30;
    switch (random_below(random, 10)) {
    case 0:
    case 1:
    case 2:
        snprintf(op, sizeof(op), "[{'op':'score','path':'/board','member':'m%u','to':%d}]", name, score);
        break;
    case 3:
        snprintf(op, sizeof(op), "[{'op':'score','path':'/board','member':'m%u','by':%d}]", name, score);
        break;
    case 4:
        snprintf(op, sizeof(op), "[{'op':'remove','path':'/board','value':'m%u'}]", name);
        break;
    case 5:
        snprintf(op, sizeof(op), "[{'op':'%s','path':'/set','value':'m%u'}]", score > -15 ? "add" : "remove", name);
        break;
    case 6:
        snprintf(op, sizeof(op), "[{'op':'%s','path':'/bans','value':'m%u'}]", score > -15 ? "add" : "remove",
                 name % 50);
        break;
    case 7:
        snprintf(op, sizeof(op),
                 score > -15 ? "[{'op':'set','path':'/bag/m%u','value':1}]" : "[{'op':'unset','path':'/bag/m%u'}]",
                 name);
        break;
    case 8:
        snprintf(op, sizeof(op), "[{'op':'insert','path':'/list','index':0,'value':%u}]", name);
        break;
    default:
        snprintf(op, sizeof(op), "[{'op':'set','path':'/plain','value':[%u,'x',{'y':[%d]}]}]", name, score);
    }
    replica_write(replica, replica->seq + 1, op, arena);
}

static void as_the_whole_says(void **state) {
    (void)state;
    struct random random = {.state = 11};
    struct naive *naive = calloc(1, sizeof(*naive));
    struct replica replicas[2] = {replica_new(1), replica_new(2)};
    struct gs_arena arena = {0};
    assert_non_null(naive);
    replica_write(&replicas[0], 1, "[{'op':'create','path':'/bans','type':'set_rw'}]", &arena);
    assert_int_equal(gs_aggregate_join(replicas[1].state, replicas[0].state), 0);
    for (int round = 0; round < ROUNDS; round++) {
        struct replica *replica = &replicas[random_below(&random, 2)];
        change(replica, &random, &arena);
        if (random_below(&random, 50) == 0) {
            assert_int_equal(gs_aggregate_join(replica->state, replicas[random_below(&random, 2)].state), 0);
        }
        ask_everything(replica->state, (int)random_below(&random, KINDS), &random, naive);
    }
    gs_aggregate_free(replicas[0].state);
    gs_aggregate_free(replicas[1].state);
    gs_arena_close(&arena);
    free(naive);
}

/* Appends the page after `cursor`, which is empty for the first one, and replaces the cursor. */
static void turn_page(const struct gs_aggregate *state, const char *pointer, enum gs_entries_order order,
                      struct gs_buffer *cursor, struct gs_buffer *pages) {
    struct gs_arena arena = {0};
    struct gs_buffer page = {0};
    struct gs_path path;
    const struct gs_entries_wanted wanted = {
        .from = 1, .limit = 7, .order = order, .cursor = {cursor->length > 0 ? cursor->bytes : NULL, cursor->length}};
    assert_int_equal(gs_path_parse(gs_slice_make(pointer, strlen(pointer)), &arena, &path), 0);
    assert_int_equal(gs_aggregate_write_entries(state, NULL, &path, &wanted, &page, NULL), 0);
    cursor->length = 0;
    cut_cursor(&page, cursor);
    gs_buffer_text(pages, (const char *)page.bytes);
    gs_buffer_close(&page);
    gs_arena_close(&arena);
}

struct paged {
    const char *path;
    enum gs_entries_order order;
    const char *add;    /* the ops for entry #, with $ for a random number */
    const char *remove; /* with $ for its position among the entries that were added in order */
};

static void write_form(struct replica *replica, const char *form, uint32_t entry, uint32_t number) {
    struct gs_arena arena = {0};
    struct gs_buffer ops = {0};
    for (; *form; form++) {
        if (*form == '#' || *form == '$') {
            gs_buffer_printf(&ops, *form == '#' ? "e%03u." : "%u", (unsigned)(*form == '#' ? entry : number));
        } else {
            gs_buffer_byte(&ops, (uint8_t)*form);
        }
    }
    gs_buffer_byte(&ops, '\0');
    replica_write(replica, replica->seq + 1, (const char *)ops.bytes, &arena);
    gs_buffer_close(&ops);
    gs_arena_close(&arena);
}

/* Between the pages, entries are removed: also the last one of the page before, and the first one of the next. */
static void page_through(const struct paged *paged, struct random *random) {
    enum { COUNT = 300 };
    struct replica a = replica_new(1);
    struct gs_buffer cursor = {0}, pages = {0};
    uint32_t left[COUNT];
    uint32_t count = 0;
    for (; count < COUNT; count++) {
        left[count] = count;
        write_form(&a, paged->add, count, strstr(paged->add, "index") ? count : random_below(random, 20));
    }
    do {
        turn_page(a.state, paged->path, paged->order, &cursor, &pages);
        gs_buffer_byte(&pages, '\0');
        uint32_t last = (uint32_t)strtoul(strrchr((const char *)pages.bytes, '.') - 3, NULL, 10);
        pages.length--;
        for (uint32_t at = count; at-- > 0;) {
            if (random_below(random, left[at] - last < 2 ? 2 : 100) == 0) {
                write_form(&a, paged->remove, left[at], at);
                memmove(&left[at], &left[at + 1], (--count - at) * sizeof(*left));
            }
        }
    } while (cursor.length > 0);
    gs_buffer_byte(&pages, '\0');
    assert_true(count > COUNT / 3);
    for (uint32_t i = 0; i < count; i++) {
        char name[16];
        snprintf(name, sizeof(name), "e%03u.", (unsigned)left[i]);
        const char *first = strstr((const char *)pages.bytes, name);
        assert_non_null(first);
        assert_null(strstr(first + 1, name));
    }
    gs_buffer_close(&cursor);
    gs_buffer_close(&pages);
    gs_aggregate_free(a.state);
}

static void an_entry_that_stays_is_on_exactly_one_page(void **state) {
    static const char score[] = "[{'op':'score','path':'/c','member':'#','to':$}]";
    static const char remove[] = "[{'op':'remove','path':'/c','value':'#'}]";
    static const char delete[] = "[{'op':'delete','path':'/c','index':$}]";
    static const struct paged all[] = {
        {"/c", GS_ORDER_DEFAULT, score, remove},
        {"/c", GS_ORDER_ASCENDING, score, remove},
        {"/c", GS_ORDER_DEFAULT, "[{'op':'add','path':'/c','value':'#'}]", remove},
        {"/c", GS_ORDER_DEFAULT, "[{'op':'create','path':'/c','type':'set_rw'},{'op':'add','path':'/c','value':'#'}]",
         remove},
        {"/c", GS_ORDER_DEFAULT, "[{'op':'set','path':'/c/#','value':1}]", "[{'op':'unset','path':'/c/#'}]"},
        {"", GS_ORDER_DEFAULT, "[{'op':'set','path':'/#','value':1}]", "[{'op':'unset','path':'/#'}]"},
        {"/c", GS_ORDER_DEFAULT, "[{'op':'insert','path':'/c','index':$,'value':'#'}]", delete},
        {"/c", GS_ORDER_DESCENDING, "[{'op':'insert','path':'/c','index':$,'value':'#'}]", delete},
        {"/c", GS_ORDER_DESCENDING, "[{'op':'append','path':'/c','value':'#'}]", delete},
        {"/c", GS_ORDER_DEFAULT, "[{'op':'append','path':'/c','value':'#'}]", delete},
    };
    struct random random = {.state = 3};
    (void)state;
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++) {
        page_through(&all[i], &random);
    }
}

static void *count_bytes(void *context, void *pointer, size_t size) {
    *(size_t *)context += size;
    if (size == 0) {
        free(pointer);
        return NULL;
    }
    return realloc(pointer, size);
}

/* The bytes allocated for an ascending page and its cursor, between two large groups of equal scores. */
static size_t count_page_bytes(uint32_t members) {
    struct replica a = replica_new(1);
    struct gs_arena arena = {0};
    struct gs_memory memory = {.resize = count_bytes, .context = &(size_t){0}};
    struct gs_buffer page = {.memory = &memory};
    const struct gs_path path = path_of(BOARD, &arena);
    for (uint32_t i = 0; i < members; i++) {
        write_form(&a, "[{'op':'score','path':'/board','member':'#','max':$}]", i, i % 3);
    }
    const struct gs_entries_wanted wanted = {.from = members / 3 - 2, .limit = 5, .order = GS_ORDER_ASCENDING};
    assert_int_equal(gs_aggregate_write_entries(a.state, NULL, &path, &wanted, &page, NULL), 0);
    gs_buffer_close(&page);
    gs_arena_close(&arena);
    gs_aggregate_free(a.state);
    return *(size_t *)memory.context;
}

static void a_page_does_not_read_the_whole_board(void **state) {
    (void)state;
    assert_in_range(count_page_bytes(30000), 1, 2 * count_page_bytes(300));
}

static void assert_answer(const struct gs_aggregate *state, const char *path, const char *member, const char *wanted) {
    struct gs_arena arena = {0};
    struct gs_buffer out = {0};
    struct gs_path at;
    struct gs_slice one = gs_slice_make(member, strlen(member));
    const struct gs_entries_wanted question = {.from = 1, .limit = 1, .around = &one};
    assert_int_equal(gs_path_parse(gs_slice_make(path, strlen(path)), &arena, &at), 0);
    assert_int_equal(gs_aggregate_write_entries(state, NULL, &at, &question, &out, NULL), 0);
    cut_cursor(&out, NULL);
    for (char *byte = (char *)out.bytes; *byte; byte++) {
        *byte = *byte == '"' ? '\'' : *byte;
    }
    assert_string_equal((char *)out.bytes, wanted);
    gs_buffer_close(&out);
    gs_arena_close(&arena);
}

static void what_is_no_text_is_found_by_its_spelling(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    replica_write(&a, 1,
                  "[{'op':'add','path':'/s','value':5},{'op':'add','path':'/s','value':true},"
                  "{'op':'add','path':'/s','value':'7'},{'op':'add','path':'/s','value':7}]",
                  &arena);
    assert_answer(a.state, "/s", "5", "{'total':4,'entries':[{'value':5}],'next':2}");
    assert_answer(a.state, "/s", "true", "{'total':4,'entries':[{'value':true}]}");
    assert_answer(a.state, "/s", "7", "{'total':4,'entries':[{'value':'7'}],'next':4}");
    assert_answer(a.state, "/s", "8", "{'total':4,'entries':[]}");
    assert_answer(a.state, "/nowhere", "8", "{'total':0,'entries':[]}");
    gs_aggregate_free(a.state);
    gs_arena_close(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(as_the_whole_says),
        cmocka_unit_test(an_entry_that_stays_is_on_exactly_one_page),
        cmocka_unit_test(a_page_does_not_read_the_whole_board),
        cmocka_unit_test(what_is_no_text_is_found_by_its_spelling),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
