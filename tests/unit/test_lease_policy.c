/* The decisions about the lease, with times and rows that the test chooses. */
#include "node/runtime/lease/policy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { US = 7, OTHER = 8, THIRD = 9, LEASE_MS = 5000, START_MS = 100000 };

struct fixture {
    struct gs_lease_policy policy;
    struct gs_lease_row row;
    struct gs_lease_process process;
};

static struct fixture with_holder(uint64_t holder) {
    return (struct fixture){.policy = {.id = US, .lease_ms = LEASE_MS},
                            .row = {.epoch = 1, .changes = 10, .holder = holder, .lease_ms = LEASE_MS},
                            .process = {.is_responsive = true}};
}

static enum gs_lease_action at(struct fixture *f, uint64_t ms) {
    return gs_lease_decide(&f->policy, &f->row, &f->process, START_MS + ms);
}

static void succeed(struct fixture *f, uint64_t ms, enum gs_lease_action action) {
    assert_int_equal(at(f, ms), action);
    gs_lease_succeeded(&f->policy, action, START_MS + ms);
}

static void assert_claims_at(struct fixture *f, uint64_t ms) {
    assert_int_equal(at(f, ms - 1), GS_LEASE_REST);
    assert_int_equal(at(f, ms), GS_LEASE_CLAIM);
}

static struct fixture holding(void) {
    struct fixture f = with_holder(US);
    succeed(&f, 0, GS_LEASE_EVICT);
    assert_int_equal(gs_lease_valid_until_ms(&f.policy), 0);
    succeed(&f, 0, GS_LEASE_RENEW);
    f.process.is_active = true;
    return f;
}

static void test_a_vacant_lease_is_claimed_at_once(void **state) {
    struct fixture f = with_holder(0);
    (void)state;
    succeed(&f, 0, GS_LEASE_CLAIM);
    assert_false(f.policy.has_predecessor);
    f.row.holder = OTHER; /* another process was faster */
    f.row.changes++;
    assert_int_equal(at(&f, 1), GS_LEASE_REST);
    assert_int_equal(f.policy.phase, GS_LEASE_WAITING);
    assert_int_equal(gs_lease_valid_until_ms(&f.policy), 0);
}

static void test_an_unfit_standby_never_claims(void **state) {
    struct fixture f = with_holder(0);
    (void)state;
    f.process.fitness = GS_LEASE_UNFIT;
    f.row.successor = US;
    assert_int_equal(at(&f, 0), GS_LEASE_REST);
    assert_int_equal(at(&f, LEASE_MS), GS_LEASE_REST);
    assert_false(f.policy.is_invited);
}

static void test_the_last_resort_lets_others_go_first(void **state) {
    struct fixture f = with_holder(0);
    (void)state;
    f.process.fitness = GS_LEASE_LAST_RESORT;
    assert_int_equal(at(&f, 0), GS_LEASE_CLAIM); /* an ordinary start */
    f.row.holder = OTHER;
    f.row.successor = US;
    assert_int_equal(at(&f, 0), GS_LEASE_REST);
    assert_false(f.policy.is_invited);
    f.row.holder = f.row.successor = 0;
    assert_claims_at(&f, LEASE_MS);
    f.row.standbys = 1;
    assert_int_equal(at(&f, LEASE_MS), GS_LEASE_REST);
}

static void test_each_renewal_restarts_the_period(void **state) {
    struct fixture f = with_holder(OTHER);
    (void)state;
    assert_int_equal(at(&f, 0), GS_LEASE_REST);
    f.row.changes++;
    assert_int_equal(at(&f, 4000), GS_LEASE_REST);
    assert_claims_at(&f, 4000 + LEASE_MS);
    assert_true(f.policy.has_predecessor);
}

static void test_the_longer_period_counts(void **state) {
    struct fixture f = with_holder(OTHER);
    (void)state;
    f.row.lease_ms = 9000;
    assert_int_equal(at(&f, 0), GS_LEASE_REST);
    assert_claims_at(&f, 9000);
    f.row.lease_ms = 1000;
    assert_claims_at(&f, LEASE_MS);
}

static void test_an_outage_does_not_count(void **state) {
    struct fixture f = with_holder(OTHER);
    (void)state;
    assert_int_equal(at(&f, 0), GS_LEASE_REST);
    gs_lease_disconnected(&f.policy);
    assert_int_equal(at(&f, 60000), GS_LEASE_REST);
    assert_claims_at(&f, 60000 + LEASE_MS + GS_LEASE_RECONNECT_MS);
    f.row.changes++;
    assert_int_equal(at(&f, 70000), GS_LEASE_REST);
    assert_claims_at(&f, 70000 + LEASE_MS);
}

static void test_an_outsider_is_not_displaced(void **state) {
    struct fixture f = with_holder(0);
    (void)state;
    f.row.has_outsider = true;
    assert_int_equal(at(&f, 0), GS_LEASE_REST);
    assert_int_equal(at(&f, 60000), GS_LEASE_REST);
    f.row.has_outsider = false;
    struct fixture after_outage = f;
    assert_claims_at(&f, 60000 + LEASE_MS);
    for (uint64_t ms = 61000; ms <= 62000; ms += 1000) {
        gs_lease_disconnected(&after_outage.policy);
        assert_int_equal(at(&after_outage, ms), GS_LEASE_REST);
    }
    assert_claims_at(&after_outage, 62000 + LEASE_MS + GS_LEASE_OUTSIDER_RECONNECT_MS);
}

static void test_an_unfit_standby_does_not_claim(void **state) {
    struct fixture old = with_holder(0);
    struct fixture hung = with_holder(0);
    (void)state;
    old.row.is_too_new = true;
    hung.process.is_responsive = false;
    for (uint64_t ms = 0; ms <= 60000; ms += 60000) {
        assert_int_equal(at(&old, ms), GS_LEASE_REST);
        assert_int_equal(at(&hung, ms), GS_LEASE_REST);
    }
}

static void test_the_successor_goes_first(void **state) {
    struct fixture f = with_holder(OTHER);
    struct fixture bystander = with_holder(0);
    (void)state;
    f.row.successor = US;
    assert_int_equal(at(&f, 0), GS_LEASE_REST);
    assert_true(f.policy.is_invited);
    f.row.holder = 0;
    assert_int_equal(at(&f, 1), GS_LEASE_CLAIM);
    f.row = (struct gs_lease_row){.holder = US};
    assert_int_equal(at(&f, 2), GS_LEASE_EVICT);
    assert_true(f.policy.is_invited);

    bystander.row.successor = THIRD;
    assert_int_equal(at(&bystander, 0), GS_LEASE_REST);
    assert_false(bystander.policy.is_invited);
    assert_claims_at(&bystander, LEASE_MS);
}

static void test_the_holder_renews(void **state) {
    struct fixture f = holding();
    (void)state;
    assert_int_equal(gs_lease_valid_until_ms(&f.policy), START_MS + LEASE_MS);
    assert_int_equal(at(&f, 999), GS_LEASE_REST);
    succeed(&f, 1000, GS_LEASE_RENEW);
    assert_int_equal(gs_lease_valid_until_ms(&f.policy), START_MS + 1000 + LEASE_MS);
    f.process.is_responsive = false;
    assert_int_equal(at(&f, 3000), GS_LEASE_REST);
}

static void test_the_holder_resumes_after_an_outage(void **state) {
    struct fixture f = holding();
    (void)state;
    gs_lease_disconnected(&f.policy);
    succeed(&f, 60000, GS_LEASE_RENEW);
    assert_int_equal(gs_lease_valid_until_ms(&f.policy), START_MS + 60000 + LEASE_MS);
}

static void test_a_replaced_holder_yields_for_good(void **state) {
    const struct gs_lease_row rows[] = {{.holder = OTHER}, {.holder = 0}, {.holder = US, .has_outsider = true}};
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct fixture f = holding();
        f.row = rows[i];
        assert_int_equal(at(&f, 1000), GS_LEASE_REST);
        assert_int_equal(f.policy.phase, GS_LEASE_REPLACED);
        assert_int_equal(gs_lease_valid_until_ms(&f.policy), 0);
        f.row = (struct gs_lease_row){.holder = 0};
        assert_int_equal(at(&f, 60000), GS_LEASE_REST);
    }
}

static void test_a_leaving_holder_offers_until_it_has_a_successor(void **state) {
    struct fixture f = holding();
    (void)state;
    f.row.candidate = OTHER;
    assert_int_equal(at(&f, 1), GS_LEASE_REST);
    f.process.is_leaving = true;
    succeed(&f, 2, GS_LEASE_OFFER);
    f.row.successor = OTHER;
    assert_int_equal(at(&f, 3), GS_LEASE_REST);
    succeed(&f, 1000, GS_LEASE_RENEW);
    f.row = (struct gs_lease_row){.holder = US, .candidate = THIRD};
    assert_int_equal(at(&f, 1001), GS_LEASE_OFFER);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_vacant_lease_is_claimed_at_once),
        cmocka_unit_test(test_each_renewal_restarts_the_period),
        cmocka_unit_test(test_the_longer_period_counts),
        cmocka_unit_test(test_an_outage_does_not_count),
        cmocka_unit_test(test_an_outsider_is_not_displaced),
        cmocka_unit_test(test_an_unfit_standby_does_not_claim),
        cmocka_unit_test(test_the_successor_goes_first),
        cmocka_unit_test(test_an_unfit_standby_never_claims),
        cmocka_unit_test(test_the_last_resort_lets_others_go_first),
        cmocka_unit_test(test_the_holder_renews),
        cmocka_unit_test(test_the_holder_resumes_after_an_outage),
        cmocka_unit_test(test_a_replaced_holder_yields_for_good),
        cmocka_unit_test(test_a_leaving_holder_offers_until_it_has_a_successor),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
