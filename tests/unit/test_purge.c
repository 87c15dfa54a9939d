/* Replicas that purge show what their twins show, which never purge. They also converge if the writers are stale. */
#include "tests/unit/replica_fixture.h"

#include "tests/unit/random.h"

#include <globalstate/entries.h>
#include <globalstate/purge.h>
#include <globalstate/twin.h>

#include <stdio.h>

enum { REGIONS = 3, ORIGINS = 32, STEPS = 2000, CARDS = 8, OPS_BYTES = 512, STYLES = 4 };

struct region {
    struct replica real, twin;
    uint64_t applied[ORIGINS];
    uint64_t known[REGIONS][ORIGINS]; /* what the other regions have acknowledged */
};

struct world {
    struct region regions[REGIONS];
    struct gs_delta log[STEPS + 1]; /* in causal order */
    uint32_t count, purges, concurrent_purges, last_purge;
    bool is_reckless; /* regions purge what is not stable, and are restored from backups */
    struct random random;
    struct gs_arena arena;
};

static struct gs_delta transmit(const struct gs_delta *delta, struct gs_arena *arena, int expected) {
    struct gs_origin_table table = {0};
    struct gs_buffer bytes = {0};
    struct gs_reader reader;
    struct gs_delta read = {.origin = delta->origin, .seq = delta->seq, .clock = delta->clock};
    assert_int_equal(gs_delta_encode(delta, &table, &bytes), 0);
    assert_true(bytes.length <= GS_PURGES_BYTES_MAX);
    gs_reader_init(&reader, gs_arena_copy(arena, bytes.bytes, bytes.length), bytes.length);
    assert_int_equal(gs_delta_decode(&reader, &table, arena, &read), expected);
    gs_buffer_close(&bytes);
    gs_origin_table_close(&table);
    return read;
}

/* Writes the ops, with the purges that are due if `purges` is set. */
static struct gs_delta write_ops(struct replica *replica, const char *ops, bool purges, struct gs_arena *arena) {
    struct gs_delta delta;
    struct gs_problem problem = {0};
    assert_int_equal(replica_prepare(replica, replica->seq + 1, ops, arena, &delta, &problem), 0);
    if (purges && gs_aggregate_wants_purge(replica->state, &delta)) {
        assert_int_equal(gs_aggregate_add_purges(replica->state, arena, &delta), 0);
    }
    assert_false(gs_delta_has_attempts(&delta));
    delta = transmit(&delta, arena, 0);
    assert_int_equal(gs_aggregate_apply(replica->state, &delta), 0);
    replica->seq++;
    return delta;
}

static struct gs_delta write_numbered(struct replica *replica, const char *form, uint32_t number, bool purges,
                                      struct gs_arena *arena) {
    struct gs_buffer ops = {0};
    for (; *form != 0; form++) {
        if (*form == '#') {
            gs_buffer_number(&ops, number);
        } else {
            gs_buffer_byte(&ops, (uint8_t)*form);
        }
    }
    gs_buffer_byte(&ops, 0);
    const struct gs_delta delta = write_ops(replica, (const char *)ops.bytes, purges, arena);
    gs_buffer_close(&ops);
    return delta;
}

static size_t measure(const struct gs_aggregate *aggregate) {
    struct gs_buffer bytes = encode_of(aggregate, GS_ENCODE_FULL);
    const size_t length = bytes.length;
    gs_buffer_close(&bytes);
    return length;
}

static uint32_t count_cards(const struct gs_aggregate *aggregate) {
    struct gs_buffer value = {0};
    struct gs_reader reader;
    assert_int_equal(gs_aggregate_write_value(aggregate, &value), 0);
    const struct gs_slice list = gs_map_get(gs_slice_make(value.bytes, value.length), "l");
    gs_reader_init(&reader, list.bytes, list.length);
    const uint32_t count = list.length > 0 ? gs_read_array(&reader, UINT32_MAX) : 0;
    gs_buffer_close(&value);
    return count;
}

/* A start from a checkpoint divides the list into other spans. */
static void reload(struct gs_aggregate **state) {
    struct gs_buffer bytes = encode_of(*state, GS_ENCODE_FULL);
    gs_aggregate_free(*state);
    assert_int_equal(gs_aggregate_decode(bytes.bytes, bytes.length, NULL, state), 0);
    gs_buffer_close(&bytes);
}

static struct gs_delta twin_log[STEPS + 1];

static void pull(struct world *world, uint32_t to, uint32_t from) {
    struct region *region = &world->regions[to];
    const uint64_t *offered = world->regions[from].applied;
    for (uint32_t i = 0; i < world->count; i++) {
        const uint8_t origin = world->log[i].origin.bytes[0];
        if (world->log[i].seq > region->applied[origin] && world->log[i].seq <= offered[origin]) {
            assert_int_equal(gs_aggregate_apply(region->real.state, &world->log[i]), 0);
            assert_true(world->is_reckless || gs_aggregate_apply(region->twin.state, &twin_log[i]) == 0);
            region->applied[origin] = world->log[i].seq;
        }
    }
    memcpy(region->known[from], offered, sizeof region->applied);
}

static void pull_all(struct world *world) {
    for (uint32_t i = 0; i < 2 * REGIONS * REGIONS; i++) {
        pull(world, i % REGIONS, i / REGIONS % REGIONS);
    }
}

static bool is_stable(const struct world *world, uint32_t number) {
    const struct region *region = &world->regions[number];
    bool stable = true;
    for (uint32_t i = 0; i < REGIONS; i++) {
        stable = stable && (i == number || memcmp(region->known[i], region->applied, sizeof region->applied) == 0);
    }
    return stable;
}

/* The style is a queue, a stack, a stack below one card that stays, or random moves. */
static void choose_ops(struct world *world, uint32_t length, uint32_t style, char ops[OPS_BYTES]) {
    struct random *random = &world->random;
    const uint32_t fixed = style == 2 && length > 0;
    const uint32_t at = style == 0 ? length : style < 3 ? fixed : random_below(random, length + 1);
    const uint32_t added = random_below(random, 8) == 0 ? 6 : 1;
    const uint32_t removed = length + added > CARDS ? length + added - CARDS : 0;
    const uint32_t from = style == 0 ? 0 : style < 3 ? CARDS : random_below(random, CARDS + 1);
    char deletion[OPS_BYTES / 4] = "";
    if (removed > 0) {
        (void)snprintf(deletion, sizeof deletion, "{'op':'delete','path':'/l','index':%u,'count':%u},", from, removed);
    }
    (void)snprintf(ops, OPS_BYTES,
                   "[{'op':'insert','path':'/l','index':%u,'values':[%u%s]},%s"
                   "{'op':'create','path':'/s','type':'set_rw'},{'op':'%s','path':'/s','value':%u}]",
                   at, world->count, added > 1 ? ",1,2,3,4,5" : "", deletion,
                   random_below(random, 8) == 0 ? "add" : "remove",
                   (world->count / 4 * 4) - random_below(random, world->count / 4 * 4 / (style == 3 ? 1 : 64) + 1));
}

static void write_step(struct world *world, uint32_t number, uint32_t style) {
    struct region *region = &world->regions[number];
    char ops[OPS_BYTES];
    choose_ops(world, count_cards(region->real.state), style, ops);
    struct gs_delta *delta = &world->log[world->count];
    *delta = write_ops(&region->real, ops, world->is_reckless || is_stable(world, number), &world->arena);
    if (!world->is_reckless) { /* a stale insert can change the order, and with it what an index means */
        twin_log[world->count] = write_ops(&region->twin, ops, false, &world->arena);
        assert_true(encodings_equal(region->real.state, region->twin.state, GS_ENCODE_CANONICAL));
    }
    if (delta->attempt_count > 0) {
        const struct gs_delta *last = &world->log[world->last_purge];
        world->concurrent_purges += world->purges++ > 0 && region->applied[last->origin.bytes[0]] < last->seq;
        world->last_purge = world->count;
    }
    region->applied[delta->origin.bytes[0]] = delta->seq;
    world->count++;
}

/* Gives the region a new origin, and the state after the first `count` events. Its events survive in another region. */
static void restore(struct world *world, uint32_t number, int origin, uint32_t count) {
    struct region *region = &world->regions[number];
    pull(world, (number + 1) % REGIONS, number);
    gs_aggregate_free(region->real.state);
    gs_aggregate_free(region->twin.state);
    *region = (struct region){.real = replica_new(origin), .twin = replica_new(origin)};
    for (uint32_t i = 0; i < count; i++) {
        assert_int_equal(gs_aggregate_apply(region->real.state, &world->log[i]), 0);
        region->applied[world->log[i].origin.bytes[0]] = world->log[i].seq;
    }
}

static void play(struct world *world, uint32_t style) {
    int origins = 0;
    for (; origins < REGIONS; origins++) {
        world->regions[origins] = (struct region){.real = replica_new(origins), .twin = replica_new(origins)};
    }
    while (world->count < STEPS) {
        const uint32_t number = random_below(&world->random, REGIONS);
        const uint32_t choice = random_below(&world->random, 600);
        if (choice < 2 && world->is_reckless && origins < ORIGINS) {
            restore(world, number, origins++, world->count - random_below(&world->random, (world->count / 4) + 1));
            write_step(world, number, style);
        } else if (choice < 6) {
            reload(&world->regions[number].real.state);
        } else if (choice < 60) {
            pull_all(world);
        } else if (choice < 200) {
            pull(world, number, random_below(&world->random, REGIONS));
        } else {
            write_step(world, number, style);
        }
    }
    pull_all(world);
}

/* The elements that the log inserts and does not delete. */
static uint32_t count_survivors(const struct world *world) {
    static bool is_deleted[ORIGINS][STEPS + 1][CARDS];
    uint32_t count = 0;
    memset(is_deleted, 0, sizeof is_deleted);
    for (const struct gs_delta *delta = world->log; delta < world->log + world->count; delta++) {
        const struct gs_change *deletion = &delta->changes[1];
        count += gs_change_last_index(delta->changes) + 1;
        for (uint32_t i = 0; deletion->kind == GS_OP_DELETE && i < deletion->dot_count; i++) {
            const gs_dot *dot = &deletion->dots[i];
            count -= !is_deleted[dot->origin.bytes[0]][dot->at.seq][dot->at.index];
            is_deleted[dot->origin.bytes[0]][dot->at.seq][dot->at.index] = true;
        }
    }
    return count;
}

/* PURGE_WORLDS sets the number of runs. */
static void run_worlds(bool is_reckless) {
    const char *given = getenv("PURGE_WORLDS");
    const uint32_t seeds = given != NULL ? (uint32_t)strtoul(given, NULL, 10) : STYLES;
    static struct world world;
    uint32_t concurrent_purges = 0;
    for (uint32_t seed = 0; seed < seeds; seed++) {
        world = (struct world){.is_reckless = is_reckless, .random.state = seed};
        play(&world, seed % STYLES);
        const struct gs_aggregate *first = world.regions[0].real.state;
        const struct gs_aggregate *twin = world.regions[0].twin.state;
        for (uint32_t i = 0; i < REGIONS; i++) {
            assert_true(encodings_equal(world.regions[i].real.state, is_reckless ? first : twin, GS_ENCODE_CANONICAL));
            assert_round_trip(world.regions[i].real.state);
        }
        assert_int_equal(count_cards(first), count_survivors(&world));
        assert_in_range(world.purges, 3, STEPS / 20);
        assert_true(is_reckless || measure(first) < measure(twin) / 2);
        concurrent_purges += world.concurrent_purges;
        for (uint32_t i = 0; i < REGIONS; i++) {
            gs_aggregate_free(world.regions[i].real.state);
            gs_aggregate_free(world.regions[i].twin.state);
        }
        gs_arena_close(&world.arena);
    }
    assert_true(concurrent_purges >= seeds);
}

static void test_stable_purges_change_nothing_visible(void **state) {
    (void)state;
    run_worlds(false);
}

static void test_stale_writers_and_purges_converge(void **state) {
    (void)state;
    run_worlds(true);
}

/* Each move leaves a position of its own between the cards 'a' and 'z', and a removed member. */
static const char first_ops[] = "[{'op':'insert','path':'/l','index':0,'values':['a','b','z']},"
                                "{'op':'create','path':'/s','type':'set_rw'}]";
static const char move[] =
    "[{'op':'remove','path':'/s','value':#},{'op':'insert','path':'/l','index':2,'values':[#,0]},"
    "{'op':'delete','path':'/l','index':3},{'op':'delete','path':'/l','index':1}]";

static const char prepend[] = "[{'op':'insert','path':'/l','index':0,'value':0}]";

struct story {
    struct replica writer;
    struct gs_delta log[1000];
    uint32_t count;
    struct gs_arena arena;
};

static void advance(struct story *story, uint32_t count, bool purges) {
    if (story->count == 0) {
        story->writer = replica_new(1);
        story->log[story->count++] = write_ops(&story->writer, first_ops, false, &story->arena);
    }
    for (; story->count < count; story->count++) {
        story->log[story->count] = write_numbered(&story->writer, move, story->count, purges, &story->arena);
    }
}

static void close_story(struct story *story) {
    gs_aggregate_free(story->writer.state);
    gs_arena_close(&story->arena);
    *story = (struct story){0};
}

static struct gs_delta put_on_base(struct story *story, struct gs_aggregate *base, uint32_t version, const char *json) {
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    struct gs_delta delta;
    for (uint32_t i = version; i < story->count; i++) {
        assert_int_equal(gs_aggregate_note_missed(base, &story->log[i]), 0);
    }
    assert_int_equal(gs_aggregate_diff(base, value_of(&story->arena, json), &story->arena, &ops, &count, NULL), 0);
    const struct gs_stamp stamp = {
        .origin = story->writer.origin, .seq = ++story->writer.seq, .clock = 1, .base = base};
    assert_int_equal(gs_aggregate_prepare(story->writer.state, ops, count, &stamp, "", &story->arena, &delta, NULL), 0);
    assert_int_equal(gs_aggregate_apply(story->writer.state, &delta), 0);
    gs_aggregate_free(base);
    return delta;
}

static void test_an_old_base_gives_the_same_result(void **state) {
    (void)state;
    static struct story story;
    for (int purges = 0; purges < 2; purges++) {
        advance(&story, 10, purges);
        struct gs_aggregate *base = gs_aggregate_clone(story.writer.state, NULL);
        advance(&story, 900, purges);
        assert_int_equal(measure(story.writer.state) < 6000, purges);
        (void)put_on_base(&story, base, 10, "{'l':['a',9,'new','z'],'s':[20,899,5000,5]}");
        assert_json(story.writer.state, "{'l':['a',899,'new','z'],'s':[5,5000]}");
        close_story(&story);
    }
}

static void test_an_unset_ends_the_removals_that_a_base_has_missed(void **state) {
    (void)state;
    static struct story story;
    advance(&story, 10, true);
    struct gs_aggregate *base = gs_aggregate_clone(story.writer.state, NULL);
    advance(&story, 20, true);
    story.log[story.count++] = write_ops(&story.writer, "[{'op':'unset','path':'/s'}]", true, &story.arena);
    (void)put_on_base(&story, base, 10, "{'l':['a',9,'z'],'s':[15]}");
    assert_json(story.writer.state, "{'l':['a',19,'z'],'s':[15]}");
    close_story(&story);
}

static void test_an_old_base_is_safe_from_a_concurrent_purge(void **state) {
    (void)state;
    static struct story story;
    advance(&story, 10, false);
    struct gs_aggregate *base = gs_aggregate_clone(story.writer.state, NULL);
    advance(&story, 400, false);
    struct replica other = {.state = gs_aggregate_clone(story.writer.state, NULL), .origin = origin_of(2)};
    assert_int_equal(write_numbered(&other, move, 400, true, &story.arena).attempt_count, 2);
    const struct gs_delta late = put_on_base(&story, base, 10, "{'l':['a',9,'new','z'],'s':[]}");
    assert_int_equal(gs_aggregate_apply(other.state, &late), 0);
    assert_json(other.state, "{'l':['a','new',400,'z'],'s':[]}");
    gs_aggregate_free(other.state);
    close_story(&story);
}

/* The deleted 'z' keeps its position, and the card that descends from its left side must stay on that side. */
static void test_an_old_base_inserts_beside_a_retained_position(void **state) {
    (void)state;
    static struct story story;
    story.writer = replica_new(1);
    story.log[story.count++] = write_ops(&story.writer,
                                         "[{'op':'insert','path':'/l','index':0,'values':['a','z']},"
                                         "{'op':'insert','path':'/l','index':1,'value':'b'},"
                                         "{'op':'create','path':'/s','type':'set_rw'}]",
                                         false, &story.arena);
    advance(&story, 400, false);
    struct gs_aggregate *base = gs_aggregate_clone(story.writer.state, NULL);
    (void)write_ops(&story.writer, "[{'op':'delete','path':'/l','index':2}]", false, &story.arena);
    assert_int_equal(write_ops(&story.writer, prepend, true, &story.arena).attempt_count, 1);
    story.writer.origin = origin_of(0);
    (void)put_on_base(&story, base, 400, "{'l':['a',399,'z','new'],'s':[]}");
    assert_json(story.writer.state, "{'l':[0,'a',399,'new'],'s':[]}");
    close_story(&story);
}

/* Only one of two writers has a late insert, so they choose different parents for the last card. */
static void test_different_purges_commute(void **state) {
    (void)state;
    static struct story story;
    advance(&story, 100, false);
    struct replica restored = {.state = gs_aggregate_clone(story.writer.state, NULL), .origin = origin_of(2)};
    const struct gs_delta late =
        write_ops(&restored, "[{'op':'insert','path':'/l','index':2,'value':'late'}]", false, &story.arena);
    advance(&story, 400, false);
    for (uint32_t i = 100; i < story.count; i++) {
        assert_int_equal(gs_aggregate_apply(restored.state, &story.log[i]), 0);
    }
    const struct gs_delta purges[] = {write_ops(&restored, prepend, true, &story.arena),
                                      write_ops(&story.writer, prepend, true, &story.arena)};
    assert_int_equal(purges[0].attempt_count + purges[1].attempt_count, 2);
    assert_int_equal(gs_aggregate_apply(restored.state, &purges[1]), 0);
    assert_int_equal(gs_aggregate_apply(story.writer.state, &late), 0);
    assert_int_equal(gs_aggregate_apply(story.writer.state, &purges[0]), 0);
    assert_true(encodings_equal(restored.state, story.writer.state, GS_ENCODE_CANONICAL));
    assert_json(restored.state, "{'l':[0,0,'a',399,'z','late'],'s':[]}");
    gs_aggregate_free(restored.state);
    close_story(&story);
}

/* A member is removed, purged and added again. Without another event, the twin must still have that member. */
static void test_a_twin_follows_the_purges(void **state) {
    (void)state;
    static struct story story;
    advance(&story, 600, true);
    story.log[story.count++] = write_ops(&story.writer, "[{'op':'add','path':'/s','value':3}]", true, &story.arena);
    for (uint32_t omitted = 1; omitted < 600; omitted += omitted == 1 ? 2 : 85) {
        struct gs_twin *twin = gs_twin_new(gs_aggregate_new(NULL), NULL, NULL);
        struct gs_buffer value = {0};
        for (uint32_t i = 0; i < story.count; i++) {
            assert_in_range(
                gs_twin_add(twin, &(struct gs_twin_event){.delta = &story.log[i], .is_omitted = i == omitted}), 0, 1);
        }
        assert_int_equal(gs_aggregate_write_value(gs_twin_state(twin), &value), 0);
        assert_int_equal(
            gs_slice_compare(gs_map_get(gs_slice_make(value.bytes, value.length), "s"), value_of(&story.arena, "[3]")),
            0);
        assert_int_equal(count_cards(gs_twin_state(twin)), 4);
        gs_buffer_close(&value);
        gs_twin_free(twin);
    }
    close_story(&story);
}

static void test_removed_lists_are_swept(void **state) {
    (void)state;
    struct replica replica = replica_new(1);
    struct gs_arena arena = {0};
    (void)write_ops(&replica, "[{'op':'insert','path':'/m/stays','index':0,'value':1}]", true, &arena);
    for (uint32_t i = 0; i < 1000; i++) {
        (void)write_numbered(&replica, "[{'op':'insert','path':'/m/#/l','index':0,'value':1}]", i, true, &arena);
        (void)write_numbered(&replica, "[{'op':'unset','path':'/m/#'}]", i, true, &arena);
    }
    assert_json(replica.state, "{'m':{'stays':[1]}}");
    assert_in_range(measure(replica.state), 1, 3000);
    gs_aggregate_free(replica.state);
    gs_arena_close(&arena);
}

/* Returns the member `name` of a page of /l, with one entry. */
static struct gs_slice read_page(const struct gs_aggregate *aggregate, struct gs_entries_wanted wanted,
                                 const char *name, struct gs_arena *arena) {
    const struct gs_path path = {1, &(struct gs_slice){(const uint8_t *)"l", 1}};
    struct gs_buffer json = {0};
    wanted.limit = 1;
    assert_int_equal(gs_aggregate_write_entries(aggregate, NULL, &path, &wanted, &json, NULL), 0);
    gs_buffer_byte(&json, 0);
    const struct gs_slice page = value_of(arena, (const char *)json.bytes);
    gs_buffer_close(&json);
    return gs_map_get(page, name);
}

/* A reader deletes the entries that it has read, and they are purged before it asks for the next page. */
static void test_a_cursor_outlives_its_entry(void **state) {
    (void)state;
    for (int is_back = 0; is_back < 2; is_back++) {
        struct replica replica = replica_new(1);
        struct gs_arena arena = {0};
        const enum gs_entries_order order = is_back ? GS_ORDER_DESCENDING : GS_ORDER_ASCENDING;
        for (uint32_t i = 0; i < 400; i++) {
            (void)write_numbered(&replica,
                                 is_back ? "[{'op':'insert','path':'/l','index':0,'value':#}]"
                                         : "[{'op':'insert','path':'/l','index':#,'value':#}]",
                                 i, true, &arena);
            replica.seq++;
        }
        struct gs_reader reader;
        const struct gs_slice text =
            read_page(replica.state, (struct gs_entries_wanted){.from = 390, .order = order}, "cursor", &arena);
        gs_reader_init(&reader, text.bytes, text.length);
        const struct gs_slice cursor = gs_read_str(&reader, UINT32_MAX);
        (void)write_numbered(&replica, "[{'op':'delete','path':'/l','index':#,'count':390}]", is_back ? 10 : 0, true,
                             &arena);
        assert_int_equal(write_ops(&replica, "[{'op':'delete','path':'/l','index':5}]", true, &arena).attempt_count, 1);
        const struct gs_slice first =
            read_page(replica.state, (struct gs_entries_wanted){.from = 1, .order = order}, "entries", &arena);
        const struct gs_slice next =
            read_page(replica.state, (struct gs_entries_wanted){.cursor = cursor}, "entries", &arena);
        assert_int_equal(gs_slice_compare(next, first), 0);
        gs_aggregate_free(replica.state);
        gs_arena_close(&arena);
    }
}

static void test_a_cursor_without_neighbors_is_gone(void **state) {
    (void)state;
    const struct gs_path path = {1, &(struct gs_slice){(const uint8_t *)"l", 1}};
    struct replica replica = replica_new(1);
    struct gs_arena arena = {0};
    struct gs_buffer json = {0};
    struct gs_reader reader;
    for (uint32_t i = 0; i < 400; i++) {
        (void)write_numbered(&replica, "[{'op':'insert','path':'/l','index':#,'value':#}]", i, true, &arena);
        replica.seq++;
    }
    const struct gs_slice text = read_page(replica.state, (struct gs_entries_wanted){.from = 5}, "cursor", &arena);
    gs_reader_init(&reader, text.bytes, text.length);
    const struct gs_entries_wanted wanted = {.cursor = gs_read_str(&reader, UINT32_MAX), .limit = 1};
    (void)write_ops(&replica, "[{'op':'delete','path':'/l','index':0,'count':390}]", true, &arena);
    assert_int_equal(write_ops(&replica, "[{'op':'delete','path':'/l','index':5}]", true, &arena).attempt_count, 1);
    assert_int_equal(gs_aggregate_write_entries(replica.state, NULL, &path, &wanted, &json, NULL), GS_EGONE);
    gs_buffer_close(&json);
    gs_aggregate_free(replica.state);
    gs_arena_close(&arena);
}

static void *resize_until(void *context, void *pointer, size_t size) {
    int64_t *left = context;
    if (size == 0) {
        free(pointer);
        return NULL;
    }
    return (*left)-- != 0 ? realloc(pointer, size) : NULL;
}

static void test_a_purge_is_completed_after_a_failed_allocation(void **state) {
    (void)state;
    static struct story story;
    advance(&story, 400, false);
    struct gs_aggregate *before = gs_aggregate_clone(story.writer.state, NULL);
    advance(&story, 401, true);
    assert_int_equal(story.log[400].attempt_count, 2);
    int64_t left = -1;
    for (int64_t allowed = 0, unused = -1; unused < 0; allowed++) {
        struct gs_aggregate *copy =
            gs_aggregate_clone(before, &(struct gs_memory){.resize = resize_until, .context = &left});
        left = allowed;
        const int error = gs_aggregate_apply(copy, &story.log[400]);
        unused = left;
        left = -1;
        if (error != 0) {
            assert_round_trip(copy);
            assert_int_equal(gs_aggregate_apply(copy, &story.log[400]), 0);
        }
        assert_same(copy, story.writer.state);
        gs_aggregate_free(copy);
    }
    gs_aggregate_free(before);
    close_story(&story);
}

static void test_malformed_purges_are_rejected(void **state) {
    (void)state;
    static struct story story;
    advance(&story, 400, false);
    advance(&story, 401, true);
    const struct gs_change good = story.log[400].attempts[1];
    assert_int_equal(good.id_count, 2);
    const gs_dot swapped[] = {good.ids[1], good.ids[0]};
    const gs_dot twice[] = {good.ids[0], good.ids[1], good.ids[0], good.ids[1]};
    const gs_dot two_origins[] = {good.dots[0], {origin_of(2), {1, 0}}};
    struct gs_change bad[] = {good, good, good, good, good, good};
    bad[0].dot_count--;
    bad[1].id_count--;
    bad[2].ids = swapped;
    bad[3].ids = twice;
    bad[3].id_count = 4;
    bad[4].dots = two_origins;
    bad[4].dot_count = 2;
    bad[5].index = 0;
    struct gs_delta delta = {.origin = origin_of(1), .seq = 500, .attempt_count = 1};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        delta.attempts = &bad[i];
        (void)transmit(&delta, &story.arena, GS_EFORMAT);
    }
    (void)transmit(&(struct gs_delta){.origin = origin_of(1), .seq = 500, .changes = &good, .count = 1}, &story.arena,
                   GS_EFORMAT);
    close_story(&story);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stable_purges_change_nothing_visible),
        cmocka_unit_test(test_stale_writers_and_purges_converge),
        cmocka_unit_test(test_an_old_base_gives_the_same_result),
        cmocka_unit_test(test_an_unset_ends_the_removals_that_a_base_has_missed),
        cmocka_unit_test(test_an_old_base_is_safe_from_a_concurrent_purge),
        cmocka_unit_test(test_an_old_base_inserts_beside_a_retained_position),
        cmocka_unit_test(test_different_purges_commute),
        cmocka_unit_test(test_a_twin_follows_the_purges),
        cmocka_unit_test(test_removed_lists_are_swept),
        cmocka_unit_test(test_a_cursor_outlives_its_entry),
        cmocka_unit_test(test_a_cursor_without_neighbors_is_gone),
        cmocka_unit_test(test_a_purge_is_completed_after_a_failed_allocation),
        cmocka_unit_test(test_malformed_purges_are_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
