/* Makes the node follow its lease: a standby has no store, core or links until it holds the lease, and an active node
 * has links only while its lease is valid. Without GS_STANDBY, the functions here do nothing. */
#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/runtime/gateway/gateway_overload.h"
#include "node/runtime/health/notify.h"
#include "node/runtime/lease/lease.h"
#include "node/runtime/loop/node_impl.h"
#include "node/store/migration.h"

#include <string.h>

enum {
    START_WAIT_MS = 5000,   /* a successor holds requests for this long while its core waits for other regions */
    STOP_EXEMPT_MS = 10000, /* a node that stops renews its lease for this long without beats */
    EXCUSED_MS = 10000,     /* after a hand-over, in which no delay counts as overload */
    FAILING_MS = 10000,     /* a takeover that has failed for this long is reported */
    BLOCKED_MS = 4000,      /* the same for a blocked migration; by then, the standbys that also need it are unfit */
};

bool gs_node_may_link(struct gs_node *node) {
    if (node->config.lease == NULL) {
        return true;
    }
    bool may = node->standby.opened_ms != 0 && gs_lease_is_valid(node->config.lease);
    if (may && !node->standby.is_linked) {
        gs_transport_resume(node->transport);
    } else if (!may && node->standby.is_linked) {
        gs_log(GS_LOG_ERROR, "lease_expired",
               "the lease was not renewed in time; the links to other regions are closed until it is renewed");
        gs_transport_pause(node->transport);
    }
    node->standby.is_linked = may;
    return may;
}

/* The state that made the write unnecessary may be outdated: a successor may have changed the aggregate since. */
void gs_node_fence_answer(const struct gs_node *node, struct gs_command *command) {
    if (node->config.lease == NULL || command->kind != GS_COMMAND_WRITE || command->error != 0) {
        return;
    }
    bool is_unchanged = false;
    bool has_event = false;
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        const struct gs_write_result *result = &command->result.write.items[i];
        is_unchanged = is_unchanged || (result->error == 0 && result->unchanged && !result->is_volatile);
        has_event = has_event || (result->error == 0 && !result->unchanged);
    }
    if (is_unchanged && !gs_lease_is_valid(node->config.lease)) {
        command->error = has_event ? GS_EUNCERTAIN : GS_ESTORE;
    }
}

static void on_lease_changed(uv_async_t *async) {
    struct gs_node *node = async->data;
    struct gs_lease_status lease;
    gs_lease_get_status(node->config.lease, &lease);
    if (lease.failure[0] != '\0') {
        gs_node_fail(node, lease.failure);
    }
    if (lease.is_valid && gs_recovery_step(&node->recovery, GS_ON_LEASE_VALID) == GS_DO_RETRY_NOW) {
        node->standby.takeover_ms = gs_mono_ms();
        /* A takeover does not end a drain. A process that found the lease taken but never renewed is a restart after a
         * crash, unless it was started before the drain. */
        if (lease.has_stood_by || lease.takeovers == 0) {
            node->config.core.recalls_drains_before_ms = lease.has_stood_by ? 0 : UINT64_MAX;
        }
        gs_log(GS_LOG_INFO, "takeover", "this process holds the lease (epoch %llu) and is opening the store",
               (unsigned long long)lease.epoch);
        gs_node_act(node, GS_DO_RETRY_NOW);
    }
    (void)gs_node_may_link(node);
}

static void send_change(void *context) {
    (void)uv_async_send(context); /* it fails only for a handle of another type */
}

int gs_node_stand_by(struct gs_node *node, struct gs_problem *problem) {
    if (uv_async_init(node->config.loop, &node->standby.changed, on_lease_changed) != 0) {
        return gs_problem_set(problem, GS_EIO, "", "cannot watch the lease");
    }
    node->standby.changed.data = node;
    gs_recovery_record(&node->recovery, GS_ON_STAND_BY);
    gs_transport_pause(node->transport);
    gs_lease_watch(node->config.lease, send_change, &node->standby.changed);
    return 0;
}

void gs_node_leave_lease(struct gs_node *node, uv_close_cb closed) {
    if (node->standby.changed.data != NULL) {
        gs_lease_watch(node->config.lease, NULL, NULL);
        gs_lease_exempt(node->config.lease, STOP_EXEMPT_MS);
        node->closing++;
        uv_close((uv_handle_t *)&node->standby.changed, closed);
    }
}

int gs_node_recover_with_lease(struct gs_node *node, struct gs_store *opened, struct gs_problem *problem) {
    struct gs_lease *lease = node->config.lease;
    if (lease == NULL) {
        return gs_node_start_store(node, opened, problem);
    }
    gs_lease_exempt(lease, GS_LEASE_RECOVERY);
    int error = gs_node_start_store(node, opened, problem);
    if (error == 0 && node->standby.opened_ms == 0) {
        node->standby.opened_ms = gs_mono_ms();
    }
    if (error == 0 && node->core != NULL) {
        gs_lease_confirm_profile(lease);
    }
    uv_timer_start(&node->status, gs_node_on_status, 0, uv_timer_get_repeat(&node->status)); /* the next beat */
    (void)gs_node_may_link(node);
    return error;
}

bool gs_node_gives_up_takeover(struct gs_node *node, int error, const struct gs_problem *problem) {
    if (node->config.lease == NULL || node->standby.opened_ms != 0) {
        return false;
    }
    const bool is_blocked = strcmp(problem->field, GS_MIGRATION_BLOCKED) == 0;
    bool gives_up = error != GS_ESTORE && error != GS_EBUSY;
    if (!gives_up && gs_mono_ms() - node->standby.takeover_ms >= (is_blocked ? BLOCKED_MS : FAILING_MS)) {
        struct gs_lease_status lease;
        gs_lease_report_blocked(node->config.lease, problem->detail);
        gs_lease_get_status(node->config.lease, &lease);
        gives_up = is_blocked && lease.is_connected && lease.standbys > 0; /* an older program needs no migration */
    }
    if (gives_up) {
        gs_node_fail(node, problem->detail);
    }
    return gives_up;
}

bool gs_node_add_lease_status(struct gs_node *node, struct gs_node_status *status) {
    struct gs_lease *lease = node->config.lease;
    if (lease == NULL) {
        return true;
    }
    bool is_valid = gs_node_may_link(node);
    if (node->standby.opened_ms != 0) {
        status->store_ok = status->store_ok && is_valid;
        return true;
    }
    struct gs_lease_status now;
    gs_lease_get_status(lease, &now);
    status->store_ok = now.is_connected;
    status->store_breaker.state = GS_BREAKER_CLOSED;
    return false;
}

void gs_node_follow_status(struct gs_node *node, const struct gs_node_status *status) {
    struct gs_lease *lease = node->config.lease;
    if (lease == NULL) {
        return;
    }
    gs_lease_beat(lease);
    struct gs_lease_status now;
    gs_lease_get_status(lease, &now);
    /* The requests that a successor has held, and those that queued behind them, arrive at once. */
    if (now.role == GS_ROLE_SUCCESSOR || now.offer == GS_OFFER_MADE) {
        gs_gateway_excuse_delays(node->gateway, EXCUSED_MS);
    }
    enum gs_role role = now.role;
    if (role == GS_ROLE_ACTIVE || node->standby.opened_ms == 0 || gs_recovery_is_ending(node->recovery)) {
        return;
    }
    bool is_current = status->core.started && !status->core.catch_up.is_active;
    if (role != GS_ROLE_SUCCESSOR || is_current || gs_mono_ms() - node->standby.opened_ms >= START_WAIT_MS) {
        gs_lease_activate(lease);
        gs_notify("STATUS=active");
        gs_log(GS_LOG_INFO, "active", "this process is now the active process of its region");
    }
}
