/* Packets: what a relay forwards, and that it can neither forge nor replay one. tests/simulation/test_relays.c has
 * the requests that travel in them. */
#include "tests/unit/core_fixture.h"

#include "node/core/home/home.h"
#include "node/core/peers/forms.h"
#include "node/core/peers/paths.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"

enum { RELAY = 0, OTHER = 1, FAR = 2, SESSION = 77 };

static gs_public_key key_of(const struct core_fixture *fixture, uint32_t author) {
    return fixture->authors[author].keys.public_key;
}

/* RELAY and OTHER have links, and FAR has lost its link. */
static void link_authors(struct core_fixture *fixture) {
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_link(fixture, i, NULL, 0);
        core_deliver(fixture, i, GS_BATCHES_LAST, NULL, 0);
        core_declare(fixture, i, GS_FORM_OLDEST_PEER);
    }
    core_write(fixture, "hello", "[{'op':'set','path':'/x','value':1}]");
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = FAR + 1}});
}

static int open_fixture(void **state) {
    struct core_fixture *fixture = calloc(1, sizeof *fixture);
    assert_non_null(fixture);
    core_open(fixture, 0);
    gs_core_free(fixture->core);
    fixture->config.version = "9.1";
    assert_int_equal(gs_core_new(&fixture->config, &fixture->core), 0);
    assert_int_equal(core_start(fixture), 0);
    link_authors(fixture);
    *state = fixture;
    return 0;
}

/* Counts the packets that the last step sent to an author. `*ret_last` borrows from the update. */
static uint32_t find_sent(const struct core_fixture *fixture, uint32_t author, struct gs_packet *ret_last) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < fixture->update.send_count; i++) {
        const struct gs_core_send *send = &fixture->update.sends[i];
        struct gs_message message = {0};
        assert_int_equal(gs_message_decode(send->message.bytes, send->message.length, &message), 0);
        if (send->peer == author + 1 && message.kind == GS_MESSAGE_PACKET) {
            *ret_last = message.packet;
            count++;
        }
        gs_message_close(&message);
    }
    return count;
}

static struct gs_buffer encode(const struct core_fixture *fixture, struct gs_packet packet, uint32_t signer) {
    struct gs_buffer storage = {0};
    struct gs_buffer bytes = {0};
    const struct test_author *author = &fixture->authors[signer];
    gs_packet_sign(&packet, &author->cluster, &author->keys, &storage);
    gs_message_write_packet(&packet, &bytes);
    gs_buffer_close(&storage);
    return bytes;
}

static void deliver_bytes(struct core_fixture *fixture, uint32_t link, const struct gs_buffer *bytes) {
    core_step(fixture, (struct gs_core_event){
                           .type = GS_CORE_MESSAGE,
                           .peer = {.peer = link + 1, .message = gs_slice_make(bytes->bytes, bytes->length)}});
}

static void deliver(struct core_fixture *fixture, uint32_t link, struct gs_packet packet, uint32_t signer) {
    struct gs_buffer bytes = encode(fixture, packet, signer);
    deliver_bytes(fixture, link, &bytes);
    gs_buffer_close(&bytes);
}

/* A packet of FAR for the core, through RELAY. */
static struct gs_packet from_far(const struct core_fixture *fixture, enum gs_packet_purpose purpose,
                                 struct gs_packet_stamp stamp) {
    return (struct gs_packet){.path = {1, {key_of(fixture, RELAY)}},
                              .from = key_of(fixture, FAR),
                              .to = fixture->config.keys.public_key,
                              .purpose = purpose,
                              .stamp = stamp};
}

/* FAR searches for the core. Returns the stamp of the response. */
static struct gs_packet_stamp greet(struct core_fixture *fixture, struct gs_packet_stamp stamp) {
    struct gs_packet found = {0};
    deliver(fixture, RELAY, from_far(fixture, GS_PACKET_SEEK, stamp), FAR);
    assert_int_equal(find_sent(fixture, RELAY, &found), 1);
    assert_int_equal(found.purpose, GS_PACKET_FOUND);
    assert_int_equal(gs_packet_verify(&found, &fixture->config.cluster), 0);
    assert_memory_equal(&found.echo, &stamp, sizeof stamp);
    return found.stamp;
}

/* Encodes FAR's confirmation that it has stored the core's events up to `seq`. */
static struct gs_buffer confirm(const struct core_fixture *fixture, struct gs_packet packet, uint64_t seq,
                                uint32_t signer) {
    struct gs_buffer word = {0};
    struct gs_buffer messages = {0};
    gs_message_write_stored(&(struct gs_stored_word){.origin = gs_core_origin(fixture->core), .seq = seq}, &word);
    gs_write_bin(&messages, word.bytes, word.length);
    packet.messages = gs_slice_make(messages.bytes, messages.length);
    struct gs_buffer bytes = encode(fixture, packet, signer);
    gs_buffer_close(&word);
    gs_buffer_close(&messages);
    return bytes;
}

static struct gs_packet carry(const struct core_fixture *fixture, struct gs_packet_stamp stamp,
                              struct gs_packet_stamp echo) {
    struct gs_packet packet = from_far(fixture, GS_PACKET_CARRY, stamp);
    packet.echo = echo;
    return packet;
}

/* What the core holds as FAR's confirmation. */
static uint64_t confirmed(const struct core_fixture *fixture) {
    const struct gs_peer_state *peer = gs_relay_peer(fixture->core, &fixture->authors[FAR].keys.public_key);
    return peer != NULL ? peer->stored.seq : 0;
}

static uint64_t try_confirming(struct core_fixture *fixture, struct gs_packet packet, uint64_t seq, uint32_t signer) {
    struct gs_buffer bytes = confirm(fixture, packet, seq, signer);
    deliver_bytes(fixture, RELAY, &bytes);
    gs_buffer_close(&bytes);
    assert_false(core_dropped(fixture, RELAY));
    return confirmed(fixture);
}

static struct gs_packet_stamp nth(uint64_t number) {
    return (struct gs_packet_stamp){SESSION, number};
}

static void test_a_lost_link_starts_a_search(void **state) {
    struct gs_packet seek = {0};
    assert_int_equal(find_sent(*state, OTHER, &seek), 1);
    assert_int_equal(find_sent(*state, RELAY, &seek), 1);
    assert_int_equal(seek.purpose, GS_PACKET_SEEK);
}

static void test_a_relay_cannot_forge_a_confirmation(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_packet genuine = carry(fixture, nth(2), greet(fixture, nth(1)));
    assert_int_equal(try_confirming(fixture, genuine, 9, RELAY), 0);
    fixture->authors[FAR].cluster.bytes[0] ^= 1;
    assert_int_equal(try_confirming(fixture, genuine, 9, FAR), 0);
    fixture->authors[FAR].cluster.bytes[0] ^= 1;
    struct gs_packet for_another = genuine;
    for_another.to = key_of(fixture, OTHER);
    assert_int_equal(try_confirming(fixture, for_another, 9, FAR), 0);

    struct gs_buffer bytes = confirm(fixture, genuine, 9, FAR);
    for (size_t i = 0; i < bytes.length; i++) {
        bytes.bytes[i] ^= 1;
        deliver_bytes(fixture, RELAY, &bytes);
        bytes.bytes[i] ^= 1;
        assert_int_equal(confirmed(fixture), 0);
    }
    deliver_bytes(fixture, RELAY, &bytes);
    assert_int_equal(confirmed(fixture), 9);
    gs_buffer_close(&bytes);
}

static void test_a_replay_has_no_effect(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_packet_stamp echo = greet(fixture, nth(1));
    assert_int_equal(try_confirming(fixture, carry(fixture, nth(2), echo), 9, FAR), 9);
    assert_int_equal(try_confirming(fixture, carry(fixture, nth(3), echo), 5, FAR), 5);
    assert_int_equal(try_confirming(fixture, carry(fixture, nth(2), echo), 9, FAR), 5);
    assert_int_equal(try_confirming(fixture, carry(fixture, nth(3), echo), 9, FAR), 5);
}

/* FAR has restarted with an empty disk. */
static void test_an_earlier_session_of_the_sender_has_no_effect(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_packet_stamp echo = greet(fixture, nth(10));
    assert_int_equal(try_confirming(fixture, carry(fixture, nth(11), echo), 9, FAR), 9);
    const struct gs_packet_stamp next = greet(fixture, (struct gs_packet_stamp){SESSION + 1, 1});
    deliver(fixture, RELAY, carry(fixture, (struct gs_packet_stamp){SESSION + 1, 2}, next), FAR);
    assert_true(gs_relay_reaches(fixture->core, &fixture->authors[FAR].keys.public_key));
    assert_int_equal(confirmed(fixture), 0);
    greet(fixture, nth(10));
    assert_int_equal(try_confirming(fixture, carry(fixture, nth(12), echo), 9, FAR), 0);
}

static void test_a_packet_from_before_a_restart_has_no_effect(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_packet_stamp echo = greet(fixture, nth(1));
    core_restart(fixture);
    link_authors(fixture);
    const struct gs_packet_stamp next = greet(fixture, nth(1));
    assert_int_equal(try_confirming(fixture, carry(fixture, nth(2), echo), 9, FAR), 0);
    assert_int_equal(try_confirming(fixture, carry(fixture, nth(2), next), 9, FAR), 9);
}

static void test_a_withheld_packet_expires(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_packet_stamp echo = greet(fixture, nth(1));
    core_tick(fixture, GS_RELAY_FRESH_MS);
    assert_int_equal(try_confirming(fixture, carry(fixture, nth(2), echo), 5, FAR), 5);
    core_tick(fixture, 1);
    assert_int_equal(try_confirming(fixture, carry(fixture, nth(3), echo), 9, FAR), 5);
}

static void test_a_search_is_no_sign_of_life(void **state) {
    struct core_fixture *fixture = *state;
    greet(fixture, nth(1));
    assert_false(gs_relay_reaches(fixture->core, &fixture->authors[FAR].keys.public_key));
}

static void test_homes_do_not_begin_while_the_status_shows_no_path(void **state) {
    struct core_fixture *fixture = *state;
    const gs_public_key *far = &fixture->authors[FAR].keys.public_key;
    enum gs_peer_life life;
    enum gs_peer_reach reach;
    const char *why = NULL;
    assert_int_equal(try_confirming(fixture, carry(fixture, nth(2), greet(fixture, nth(1))), 9, FAR), 9);
    gs_core_peer_life(fixture->core, far, &life, &reach);
    assert_true(gs_relay_reaches(fixture->core, far));
    assert_int_equal(reach, GS_REACH_NONE);
    const char *absent = gs_homes_find_absent(fixture->core, &why);
    assert_non_null(absent);
    assert_string_equal(absent, gs_trust_find_key(fixture->core->config.trust, far)->region);
}

/* A packet of RELAY for OTHER, through the core. */
static struct gs_packet passing(const struct core_fixture *fixture) {
    return (struct gs_packet){.path = {1, {fixture->config.keys.public_key}},
                              .from = key_of(fixture, RELAY),
                              .to = key_of(fixture, OTHER),
                              .purpose = GS_PACKET_CARRY};
}

static void test_a_packet_only_advances_along_its_path(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_packet sent = {0};
    deliver(fixture, RELAY, passing(fixture), RELAY);
    assert_int_equal(find_sent(fixture, OTHER, &sent), 1);
    assert_int_equal(gs_packet_verify(&sent, &fixture->config.cluster), 0);

    struct gs_packet other = passing(fixture);
    other.path = (struct gs_packet_path){2, {key_of(fixture, FAR), fixture->config.keys.public_key}};
    deliver(fixture, RELAY, other, RELAY); /* it has skipped FAR */
    assert_int_equal(find_sent(fixture, OTHER, &sent), 0);

    other = (struct gs_packet){.path = {GS_PACKET_RELAYS_MAX, {{{1}}, {{2}}, {{3}}, key_of(fixture, RELAY)}},
                               .from = key_of(fixture, FAR),
                               .to = key_of(fixture, OTHER)};
    deliver(fixture, RELAY, other, FAR); /* a search without room for another relay */
    assert_int_equal(find_sent(fixture, OTHER, &sent), 0);

    other = passing(fixture);
    other.path = (struct gs_packet_path){2, {fixture->config.keys.public_key, key_of(fixture, RELAY)}};
    deliver(fixture, RELAY, other, RELAY); /* a loop */
    assert_true(core_dropped(fixture, RELAY));
}

static void test_a_link_delivers_a_limited_rate(void **state) {
    enum { WEIGHT = 64 };
    static const uint8_t ballast[(WEIGHT - 1) * GS_RELAY_RATE_BYTES];
    struct core_fixture *fixture = *state;
    struct gs_packet packet = passing(fixture);
    packet.messages = gs_slice_make(ballast, sizeof ballast);
    struct gs_buffer bytes = encode(fixture, packet, RELAY);
    for (int second = 0; second < 2; second++) {
        uint32_t forwarded = 0;
        for (int i = 0; i < 2 * GS_RELAY_RATE_MAX / WEIGHT; i++) {
            deliver_bytes(fixture, RELAY, &bytes);
            forwarded += find_sent(fixture, OTHER, &packet);
        }
        assert_int_equal(forwarded, GS_RELAY_RATE_MAX / WEIGHT);
        core_tick(fixture, 1000);
    }
    gs_buffer_close(&bytes);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_lost_link_starts_a_search, open_fixture, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_relay_cannot_forge_a_confirmation, open_fixture, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_replay_has_no_effect, open_fixture, core_teardown),
        cmocka_unit_test_setup_teardown(test_an_earlier_session_of_the_sender_has_no_effect, open_fixture,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_a_packet_from_before_a_restart_has_no_effect, open_fixture, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_withheld_packet_expires, open_fixture, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_search_is_no_sign_of_life, open_fixture, core_teardown),
        cmocka_unit_test_setup_teardown(test_homes_do_not_begin_while_the_status_shows_no_path, open_fixture,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_a_packet_only_advances_along_its_path, open_fixture, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_link_delivers_a_limited_rate, open_fixture, core_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
