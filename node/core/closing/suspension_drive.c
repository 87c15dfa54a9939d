/* Writes this node's steps of suspensions and its lease period, and carries out an operator's requests. */
#include "node/base/assertion.h"
#include "node/core/closing/earlier_votes.h"
#include "node/core/closing/failure.h"
#include "node/core/closing/lease.h"
#include "node/core/closing/private.h"
#include "node/core/closing/suspension.h"
#include "node/core/drain/drain.h"
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/members.h"
#include "node/core/peers/peer.h"
#include "node/core/peers/relay.h"
#include "node/core/receive/ack.h"
#include "node/core/replica.h"
#include "node/core/show/report.h"
#include "node/core/write/write.h"
#include "node/core/write/writers.h"

#include <sodium.h>
#include <string.h>

enum { POLL_MS = 50 /* while a suspension changes its stage */, IDLE_MS = 250 };

static const struct gs_past here = {0};

/* Sets a field of this node's gs.member aggregate, and closes `value`. Returns 0, GS_EBUSY, or a failure of the core.
 * A peer validates a step against earlier batches, so the event begins a batch. */
static int write_field(struct gs_core *core, const char *event_type, const char *name, struct gs_buffer *value,
                       struct gs_slice actor) {
    const struct gs_slice path = gs_slice_make(name, strlen(name));
    const struct gs_op op = {
        .kind = GS_OP_SET, .path = {.depth = 1, .names = &path}, .value = gs_slice_make(value->bytes, value->length)};
    int error = core->log.writer.count > 0 ? gs_group_seal_own(core, &core->log.open) : 0;
    error = error != 0 ? error : gs_write_own_member(core, event_type, actor, &op, 1);
    gs_buffer_close(value);
    return error == GS_EINVAL ? GS_EBUSY : error;
}

static bool is_open(const struct gs_core *core, const struct gs_origin_state *origin) {
    return origin->closed == 0 && gs_vector_seq(&core->origins.applied, &origin->origin) > 0;
}

/* Returns a member other than `key` that does not respond or cannot write, or NULL. */
static const struct gs_trust_entry *find_failed(const struct gs_core *core, const gs_public_key *key) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (gs_stable_counts(core, trusted) && !gs_key_equal(&trusted->key, key) &&
            !gs_failure_peer_works(core, &trusted->key)) {
            return trusted;
        }
    }
    return NULL;
}

static int check_members(const struct gs_core *core, const gs_public_key *key, struct gs_problem *problem) {
    const struct gs_trust_entry *target = gs_trust_find_key(core->config.trust, key);
    uint32_t others = 0;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        others += gs_stable_counts(core, trusted) ? 1 : 0;
        if (!gs_key_equal(&trusted->key, key) && gs_suspension_excludes(core, &trusted->key)) {
            return gs_problem_set(problem, GS_ESUSPEND, NULL,
                                  "%s is suspended or being suspended, and only one region can be at a time",
                                  trusted->region);
        }
    }
    if (target == NULL || !gs_stable_counts(core, target) || others < 2) {
        return gs_problem_set(problem, GS_ESUSPEND, NULL, "a suspension needs a cluster of three or more regions");
    }
    if (gs_failure_peer_works(core, key)) {
        return gs_problem_set(problem, GS_ESUSPEND, "region", "%s is reachable: it still has a link to a member",
                              target->region);
    }
    const struct gs_trust_entry *second = find_failed(core, key);
    if (second != NULL) {
        return gs_problem_set(problem, GS_ESUSPEND, NULL,
                              "%s %s, and a suspension needs the votes of all other members", second->region,
                              gs_failure_reason(core, &second->key) != NULL ? "cannot write" : "is unreachable too");
    }
    /* The members have not agreed to go on without that region. */
    const char *awaited = gs_joining_find_awaited(core);
    return awaited == NULL ? 0
                           : gs_problem_set(problem, GS_ESUSPEND, NULL, "%s has not joined the cluster yet", awaited);
}

/* Checks the conditions under which this node proposes, votes for and upholds a suspension, apart from the lease. */
static int check(const struct gs_core *core, const gs_public_key *key, struct gs_problem *problem) {
    const int error = check_members(core, key, problem);
    if (error != 0 || gs_earlier_votes_are_known(core)) {
        return error;
    }
    return gs_problem_set(problem, GS_ESUSPEND, NULL,
                          "%s cannot vote, because its earlier incarnation may have voted to suspend another region; "
                          "if no other region can have been suspended, repeat the request with --force",
                          core->origins.self->region);
}

/* The incarnation that has replaced such a voter may lack the vote, and may have voted against another key. */
static bool has_superseded_vote(const struct gs_core *core, const struct gs_suspension *suspension) {
    for (uint32_t i = 0; i < suspension->vote_count; i++) {
        if (gs_origin_is_superseded(core, &suspension->votes[i].by)) {
            return true;
        }
    }
    return false;
}

/* True if the key has open suspensions, but none of them can hold or end before its driver is closed. That closing
 * needs the key's vote, or another suspension. */
static bool is_stalled(const struct gs_core *core, const gs_public_key *key) {
    bool any = false;
    for (uint32_t i = 0; core->closings->open_suspension_count > 0 && i < core->closings->suspension_count; i++) {
        const struct gs_suspension *suspension = &core->closings->suspensions[i];
        if (suspension->is_over || !gs_key_equal(&suspension->key, key)) {
            continue;
        }
        const gs_origin *driver = gs_suspension_driver(core, &here, suspension);
        const struct gs_origin_state *state = gs_registry_find(core, driver);
        if (suspension->held.seq > 0 || state == NULL || state == core->origins.self ||
            !(gs_key_is_own(core, &state->key) || gs_origin_is_superseded(core, driver))) {
            return false;
        }
        any = true;
    }
    return any;
}

static bool may_propose(const struct gs_core *core, const gs_public_key *key) {
    return !gs_suspension_excludes(core, key) || is_stalled(core, key);
}

/* Returns the last step of `driver` that the suspended region must have applied: the hold, or a closing, such as the
 * one that made it the driver. Returns UINT64_MAX while the closing of one of the region's origins is only proposed. */
static uint64_t find_last_step(const struct gs_core *core, const struct gs_suspension *suspension,
                               const gs_origin *driver) {
    uint64_t seq = gs_origin_equal(&suspension->held.by, driver) ? suspension->held.seq : 1;
    for (uint32_t i = 0; i < core->closings->proposal_count; i++) {
        const struct gs_proposal *proposal = &core->closings->proposals[i];
        const struct gs_origin_state *of = gs_registry_find(core, &proposal->of);
        const struct gs_closed *closed = gs_closing_find(core, &proposal->of);
        if (closed == NULL && of != NULL && gs_key_equal(&of->key, &suspension->key)) {
            return UINT64_MAX;
        }
        if (closed != NULL && gs_origin_equal(&proposal->by, driver)) {
            const uint64_t step = proposal->over ? closed->seq : proposal->seq;
            seq = step > seq ? step : seq;
        }
    }
    return seq;
}

/* A batch that depends on a closing shows that its writer has removed the events beyond the final one. */
static bool has_returned(const struct gs_core *core, const struct gs_suspension *suspension) {
    const struct gs_trust_entry *trusted = gs_trust_find_key(core->config.trust, &suspension->key);
    const gs_origin *self = &core->origins.self->origin;
    const uint64_t last = find_last_step(core, suspension, self);
    if (trusted == NULL || !gs_stable_counts(core, trusted)) { /* the key has ended, or is this node's */
        return last != UINT64_MAX;
    }
    for (uint32_t i = 0; gs_failure_peer_works(core, &suspension->key) && i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (gs_key_equal(&origin->key, &suspension->key) && gs_vector_seq(&origin->witnessed, self) >= last) {
            return true;
        }
    }
    return false;
}

/* The conditions of the table in gossip/CLOSING.md, as far as safety and the lease rest on them. */
static void assert_step(const struct gs_core *core, const struct gs_suspension *suspension,
                        enum gs_suspension_step step) {
    const gs_origin *self = &core->origins.self->origin;
    const gs_public_key *key = &suspension->key;
    const bool drives = gs_origin_equal(gs_suspension_driver(core, &here, suspension), self);
    struct gs_problem problem;
    GS_ASSERT(suspension->ended.seq == 0);
    if (step == GS_SUSPENSION_ENDS) {
        GS_ASSERT(drives && (suspension->held.seq == 0 || find_last_step(core, suspension, self) != UINT64_MAX));
        return;
    }
    GS_ASSERT(suspension->held.seq == 0 && !gs_key_is_own(core, key) && check(core, key, &problem) == 0);
    GS_ASSERT(step == GS_SUSPENSION_PROPOSES ? may_propose(core, key) : gs_peer_lease_granted_ms(core, key) == 0);
    GS_ASSERT(step != GS_SUSPENSION_HOLDS || (drives && gs_suspension_find_nonvoter(core, &here, suspension) == NULL &&
                                              !has_superseded_vote(core, suspension)));
}

static int write_step(struct gs_core *core, const struct gs_suspension *suspension, enum gs_suspension_step step,
                      struct gs_slice actor) {
    static const char *const types[] = {"gs.suspension.proposed", "gs.suspension.voted", "gs.suspension.held",
                                        "gs.suspension.ended"};
    assert_step(core, suspension, step);
    struct gs_buffer value = {0};
    char key[GS_MEMBER_ID_SIZE];
    char origin[2 * GS_ORIGIN_SIZE + 1];
    sodium_bin2hex(origin, sizeof origin, suspension->proposed.by.bytes, GS_ORIGIN_SIZE);
    gs_write_array(&value, 4);
    gs_write_uint(&value, step);
    gs_write_str(&value, gs_member_id(&suspension->key, key).bytes, sizeof key - 1);
    gs_write_str(&value, origin, sizeof origin - 1);
    gs_write_uint(&value, suspension->proposed.seq);
    return write_field(core, types[step], GS_SUSPENSION_FIELD, &value, actor);
}

static int propose(struct gs_core *core, const gs_public_key *key, struct gs_slice actor) {
    const struct gs_suspension proposal = {
        .key = *key, .proposed = {core->origins.self->origin, core->log.writer.first_seq + core->log.writer.count}};
    return write_step(core, &proposal, GS_SUSPENSION_PROPOSES, actor);
}

static int advance(struct gs_core *core, const struct gs_suspension *suspension) {
    const struct gs_origin_state *self = core->origins.self;
    const gs_origin *driver = gs_suspension_driver(core, &here, suspension);
    const bool drives = gs_origin_equal(driver, &self->origin);
    const bool holds = suspension->held.seq > 0;
    struct gs_problem problem;
    if (drives && (holds ? has_returned(core, suspension)
                         : check(core, &suspension->key, &problem) != 0 || has_superseded_vote(core, suspension))) {
        return write_step(core, suspension, GS_SUSPENSION_ENDS, (struct gs_slice){0});
    }
    if (gs_key_is_own(core, &suspension->key)) {
        const uint64_t last = holds ? find_last_step(core, suspension, driver) : UINT64_MAX;
        if (last <= gs_vector_seq(&core->origins.applied, driver) && gs_vector_seq(&self->witnessed, driver) < last) {
            gs_ack_schedule(core, 0);
        }
        return 0;
    }
    const bool has_expired = !holds && gs_peer_lease_granted_ms(core, &suspension->key) == 0;
    if (!gs_suspension_has_voted(core, &here, suspension, &self->key)) {
        if (holds) {
            gs_ack_schedule(core, 0);
        }
        const bool votes = has_expired && check(core, &suspension->key, &problem) == 0;
        return votes ? write_step(core, suspension, GS_SUSPENSION_VOTES, (struct gs_slice){0}) : 0;
    }
    return drives && has_expired && gs_suspension_find_nonvoter(core, &here, suspension) == NULL
               ? write_step(core, suspension, GS_SUSPENSION_HOLDS, (struct gs_slice){0})
               : 0;
}

/* The member with the least key proposes, and so becomes the heir. A drained one does so only if all are drained. */
static bool is_first(const struct gs_core *core, const gs_public_key *key) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *other = &core->config.trust->entries[i];
        const bool is_drained = gs_drain_of_region(core, other->region) != NULL;
        const bool precedes = is_drained != gs_drain_is_on(core)
                                  ? !is_drained
                                  : memcmp(&other->key, &core->config.keys.public_key, sizeof other->key) < 0;
        if (precedes && gs_stable_counts(core, other) && !gs_key_equal(&other->key, key)) {
            return false;
        }
    }
    return true;
}

/* A drained region has lent its homes and rights already. */
static int propose_if_due(struct gs_core *core, const struct gs_trust_entry *trusted) {
    struct gs_problem problem;
    const gs_public_key *key = &trusted->key;
    const bool is_due = gs_stable_counts(core, trusted) && gs_failure_peer_is_down(core, key) &&
                        may_propose(core, key) && gs_peer_lease_declared_ms(core, key) > 0 &&
                        gs_peer_lease_granted_ms(core, key) == 0 && gs_drain_of_region(core, trusted->region) == NULL;
    return is_due && is_first(core, key) && check(core, key, &problem) == 0 ? propose(core, key, (struct gs_slice){0})
                                                                            : 0;
}

/* A change of the period waits for a lease, because the peers use the earlier one until they have the event. */
static int declare_period(struct gs_core *core) {
    const uint64_t declared = core->closings->lease.declared_ms;
    const uint64_t wanted = gs_peer_lease_wanted_ms(core);
    struct gs_buffer value = {0};
    if (wanted == declared || (declared > 0 && !gs_peer_lease_is_held(core)) ||
        !gs_joining_has_written(core, &core->config.keys.public_key)) {
        return 0;
    }
    gs_write_uint(&value, wanted);
    const int error = write_field(core, "gs.member.lease", GS_PEER_LEASE_FIELD, &value, (struct gs_slice){0});
    if (error == 0) {
        gs_peer_lease_note_declared(core, wanted);
    }
    return error;
}

static enum gs_suspension_stage stage_of(const struct gs_core *core, const struct gs_suspension *suspension) {
    if (suspension->held.seq == 0) {
        return GS_SUSPENSION_VOTING;
    }
    if (suspension->ended.seq > 0 || gs_key_is_own(core, &suspension->key) ||
        gs_failure_peer_works(core, &suspension->key)) {
        return GS_SUSPENSION_RETURNING;
    }
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        const struct gs_closed *closed = gs_closing_find(core, &origin->origin);
        if (gs_key_equal(&origin->key, &suspension->key) &&
            (closed != NULL ? gs_vector_seq(&core->log.stored, &closed->by) < closed->seq : is_open(core, origin))) {
            return GS_SUSPENSION_CLOSING;
        }
    }
    return GS_SUSPENSION_SUSPENDED;
}

static bool may_write(const struct gs_core *core) {
    return gs_writer_may(core, GS_WRITER_SUSPENSIONS);
}

int gs_suspensions_tick(struct gs_core *core, struct gs_update *update) {
    struct gs_closings *closings = core->closings;
    bool is_changing = false;
    (void)update;
    int error = may_write(core) ? declare_period(core) : GS_EBUSY;
    if (error != 0 || core->mono_ms < closings->suspension_mono_ms) {
        return error == GS_EBUSY ? 0 : error;
    }
    gs_suspensions_review(core); /* the trust file may have changed */
    for (uint32_t i = 0; error == 0 && closings->open_suspension_count > 0 && i < closings->suspension_count; i++) {
        const struct gs_suspension *suspension = &closings->suspensions[i];
        if (suspension->ended.seq == 0) {
            is_changing = is_changing || stage_of(core, suspension) != GS_SUSPENSION_SUSPENDED;
            error = advance(core, suspension);
        } else if (!suspension->is_over && !gs_origin_equal(&suspension->ended.by, &core->origins.self->origin) &&
                   gs_vector_seq(&core->origins.self->witnessed, &suspension->ended.by) < suspension->ended.seq) {
            gs_ack_schedule(core, 0);
        }
    }
    for (uint32_t i = 0; error == 0 && i < core->config.trust->count; i++) {
        error = propose_if_due(core, &core->config.trust->entries[i]);
    }
    if (error == 0 && is_changing && core->log.writer.count > 0) {
        error = gs_group_seal_own(core, &core->log.open); /* under load, closing_drive.c finds no empty batch */
    }
    closings->suspension_mono_ms = core->mono_ms + (is_changing ? POLL_MS : IDLE_MS);
    return error == GS_EBUSY ? 0 : error;
}

uint64_t gs_suspensions_deadline(const struct gs_core *core) {
    return core->closings->open_suspension_count > 0 && may_write(core) ? core->closings->suspension_mono_ms
                                                                        : UINT64_MAX;
}

bool gs_suspension_is_possible(const struct gs_core *core, const gs_public_key *key) {
    struct gs_problem problem;
    return core->closings->open_suspension_count == 0 && check(core, key, &problem) == 0;
}

bool gs_suspension_needs_force(const struct gs_core *core, const gs_public_key *key) {
    struct gs_problem problem;
    return !gs_earlier_votes_are_known(core) && !gs_suspension_holds(core, key) &&
           check_members(core, key, &problem) == 0;
}

/* Two operators can start two suspensions of one region. Only one of the drivers then becomes the heir. */
static bool has_closed(const struct gs_core *core, const struct gs_suspension *suspension) {
    bool any = false;
    for (uint32_t i = 0; !any && suspension->held.seq > 0 && i < core->closings->closed_count; i++) {
        const struct gs_closed *closed = &core->closings->closed[i];
        any = gs_origin_equal(&closed->by, &suspension->held.by) && closed->seq > suspension->held.seq &&
              gs_suspension_closes(core, &closed->by, &closed->of);
    }
    return any;
}

struct gs_suspension_report gs_suspension_describe(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_suspension *found = NULL;
    for (uint32_t i = 0; core->closings->open_suspension_count > 0 && i < core->closings->suspension_count; i++) {
        const struct gs_suspension *suspension = &core->closings->suspensions[i];
        if (!suspension->is_over && (key == NULL || gs_key_equal(&suspension->key, key)) &&
            (found == NULL || found->held.seq == 0 || has_closed(core, suspension))) {
            found = suspension;
        }
    }
    const struct gs_trust_entry *target = found != NULL ? gs_trust_find_key(core->config.trust, &found->key) : NULL;
    const struct gs_origin_state *heir =
        target != NULL ? gs_registry_find(core, gs_suspension_driver(core, &here, found)) : NULL;
    if (heir == NULL) {
        return (struct gs_suspension_report){.stage = GS_SUSPENSION_NONE};
    }
    const enum gs_suspension_stage stage = stage_of(core, found);
    const struct gs_trust_entry *nonvoter = gs_suspension_find_nonvoter(core, &here, found);
    const struct gs_trust_entry *awaited = nonvoter != NULL ? nonvoter : find_failed(core, &found->key);
    return (struct gs_suspension_report){
        .stage = stage,
        .region = target->region,
        .heir = heir->region,
        .awaited = stage < GS_SUSPENSION_SUSPENDED && awaited != NULL ? awaited->region : NULL,
        .since_ms = gs_hlc_ms(found->clock),
        .lease_ms = stage == GS_SUSPENSION_VOTING ? gs_peer_lease_granted_ms(core, &found->key) : 0};
}

struct gs_suspension_report gs_suspension_report(struct gs_report *report, const gs_public_key *key) {
    struct gs_suspension_report copy = gs_suspension_describe(report->core, key);
    copy.region = gs_report_text(report, copy.region);
    copy.heir = gs_report_text(report, copy.heir);
    copy.awaited = gs_report_text(report, copy.awaited);
    return copy;
}

/* Returns why suspending a member without a fence could lose acknowledged writes, as a clause that follows its name.
 * Returns NULL if it is drained, or if it responds, which means that it cannot write, and this node has its events. */
static const char *find_risk(const struct gs_core *core, const struct gs_trust_entry *member) {
    const struct gs_peer_state *peer = gs_relay_peer(core, &member->key);
    if (gs_drain_of_region(core, member->region) != NULL) {
        return NULL;
    }
    if (!gs_peer_lease_responds(core, &member->key) || !(peer->heard || peer->is_relayed)) {
        return "is neither connected nor drained, so it may still be writing";
    }
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *of = core->origins.list[i];
        if (gs_key_equal(&of->key, &member->key) && of->closed == 0 &&
            (of->forked ||
             gs_vector_seq(&peer->told, &of->origin) > gs_vector_seq(&core->origins.applied, &of->origin))) {
            return "has writes that this region has not applied yet";
        }
    }
    return NULL;
}

/* A rejection sets the command's problem, and still returns 0. */
static int suspend(struct gs_core *core, struct gs_command *command, struct gs_report *report) {
    const struct gs_suspend_request *request = &command->request.suspend;
    const struct gs_trust_entry *target = NULL;
    const int length = request->region.length < GS_REGION_NAME_MAX ? (int)request->region.length : GS_REGION_NAME_MAX;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        target = gs_stable_counts(core, trusted) && gs_slice_is(request->region, trusted->region) ? trusted : target;
    }
    if (target == NULL) {
        const bool is_self = gs_slice_is(request->region, core->origins.self->region);
        gs_problem_set(&command->problem, is_self ? GS_EINVAL : GS_ENOTFOUND, "region", "\"%.*s\" %s", length,
                       (const char *)request->region.bytes,
                       is_self ? "is this region: send the request to another region"
                               : "is not a member of the cluster");
        return 0;
    }
    int error = 0;
    if (request->is_forced && gs_suspension_needs_force(core, &target->key)) {
        gs_earlier_votes_waive(core);
    }
    if (may_propose(core, &target->key) && check(core, &target->key, &command->problem) == 0 &&
        (gs_suspension_describe(core, &target->key).stage == GS_SUSPENSION_NONE || is_stalled(core, &target->key))) {
        const bool is_fenced = request->is_stopped || gs_peer_lease_declared_ms(core, &target->key) > 0;
        const char *risk = is_fenced ? NULL : find_risk(core, target);
        if (request->has_begun) {
            gs_problem_set(&command->problem, GS_ESUSPEND, NULL,
                           "the suspension of %s was aborted, because the links between the regions have changed",
                           target->region);
        } else if (risk != NULL) {
            gs_problem_set(
                &command->problem, GS_ESUSPEND, NULL,
                "%s %s, and no GS_SUSPEND_AFTER fences it: stop it, and repeat with --stopped (stopped=true)",
                target->region, risk);
        } else {
            error = propose(core, &target->key, request->actor);
        }
    }
    command->result.suspend.suspension = gs_suspension_report(report, &target->key);
    command->problem.code = error == GS_EBUSY ? GS_EOVERLOADED : command->problem.code;
    return error == GS_EBUSY ? 0 : error;
}

int gs_suspend_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_SUSPEND);
    struct gs_report report = {.core = core, .arena = &command->arena};
    int error = 0;
    command->problem = (struct gs_problem){0};
    if (command->request.suspend.lifts_fence && gs_peer_lease_is_suspended(core)) {
        gs_problem_set(&command->problem, GS_ESUSPEND, NULL,
                       "this region is suspended, and another region has its homes: restore that region or retire it");
    } else if (command->request.suspend.lifts_fence) {
        command->result.suspend.was_fenced = gs_peer_lease_is_fenced(core);
        gs_peer_lease_lift_fence(core);
    } else if (may_write(core)) {
        error = suspend(core, command, &report);
    } else {
        command->problem.code = gs_writer_error(core, GS_WRITER_SUSPENSIONS);
    }
    command->error = error != 0 ? error : command->problem.code;
    gs_update_answer(update, command);
    return error;
}
