#include "tests/simulation/suspension_checks.h"

#include "node/core/closing/lease.h"
#include "node/core/closing/private.h"
#include "node/core/replica.h"
#include "tests/simulation/chain_players.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/losses.h"
#include "tests/simulation/suspension_play.h"

#include <stdlib.h>
#include <string.h>

/* The events of each request in one log. */
struct census {
    uint32_t events[SIM_PLAY_MAX], firings[SIM_PLAY_MAX];
};

struct acknowledged {
    uint32_t node;
    struct gs_head event;
    uint64_t at_ms;
    bool is_plain;
    bool follows_loss; /* its `create` may depend on a lost spending, or on another region's lost write */
    uint32_t copies;   /* the events of its request in the final log */
};

static bool same_key(const gs_public_key *a, const gs_public_key *b) {
    return memcmp(a, b, sizeof *a) == 0;
}

bool sim_is_fenced(const struct sim_world *world, const struct gs_core *core) {
    const struct gs_peer_lease *lease = &core->closings->lease;
    return gs_peer_lease_has_lapsed(core) || (lease->declared_ms > 0 && lease->granted.until_mono_ms <= world->now_ms);
}

static bool lacks_period(const struct sim_world *world, uint32_t node, const struct gs_core *other) {
    const gs_public_key *key = &world->nodes[node].keys.public_key;
    return gs_peer_lease_declared_ms(other, key) == 0 ||
           (world->nodes[node].core != NULL && gs_peer_lease_declared_ms(world->nodes[node].core, key) == 0);
}

bool sim_is_suspended_without_fence(const struct sim_world *world, uint32_t node, const gs_origin *life) {
    for (uint32_t i = 0; world->plan.suspensions && i < world->plan.nodes; i++) {
        const struct gs_core *other = world->nodes[i].core;
        if (i != node && other != NULL && gs_closing_begun(other, life) &&
            gs_suspension_holds(other, &world->nodes[node].keys.public_key) && lacks_period(world, node, other)) {
            return true;
        }
    }
    return false;
}

/* True if a suspension of the node holds at `other`, and the node has not applied its end. */
static bool is_suspended_at(const struct sim_node *node, const struct gs_core *other) {
    const struct gs_core *core = node->core;
    for (uint32_t i = 0; core != NULL && i < other->closings->suspension_count; i++) {
        const struct gs_suspension *suspension = &other->closings->suspensions[i];
        bool holds = suspension->held.seq > 0 && suspension->ended.seq == 0 &&
                     same_key(&suspension->key, &node->keys.public_key);
        for (uint32_t j = 0; holds && j < core->closings->suspension_count; j++) {
            const struct gs_suspension *known = &core->closings->suspensions[j];
            holds = known->ended.seq == 0 || known->proposed.seq != suspension->proposed.seq ||
                    !gs_origin_equal(&known->proposed.by, &suspension->proposed.by);
        }
        if (holds) {
            return true;
        }
    }
    return false;
}

void sim_check_fence(struct sim_world *world, uint32_t node, const struct gs_write_result *result) {
    const char *exemption = NULL;
    bool is_suspended = false;
    bool is_stored = false;
    for (uint32_t i = 0; world->plan.suspensions && i < world->plan.nodes; i++) {
        const struct gs_core *other = world->nodes[i].core;
        if (other != NULL && is_suspended_at(&world->nodes[node], other)) {
            is_suspended = true;
            exemption = lacks_period(world, node, other) ? "the region has declared no period" : exemption;
        }
        is_stored = is_stored || (i != node && sim_region_holds(world, i, &result->origin, result->seq));
    }
    if (world->plan.suspensions && sim_judges(world, SIM_CHECK_FENCE, exemption) && is_suspended && !is_stored) {
        sim_fail(world, "fence: node %u is suspended, and acknowledges its event %llu", node,
                 (unsigned long long)result->seq);
    }
}

static bool depends_on(const struct sim_disk *disk, const struct gs_vote *event, const struct gs_vote *earlier) {
    bool depends = gs_origin_equal(&event->by, &earlier->by) && earlier->seq < event->seq;
    for (uint32_t i = 0; i < disk->count && !depends; i++) {
        const struct sim_record *stored = &disk->records[i];
        struct gs_record record;
        struct gs_batch_head head = {0};
        if (gs_origin_equal(&stored->head.origin, &event->by) && stored->first_seq <= event->seq &&
            gs_record_parse(gs_slice_make(stored->bytes, stored->length), &record) == 0) {
            (void)gs_batch_parse_head(record.batch.bytes, record.batch.length, &head);
        }
        for (uint32_t j = 0; j < head.dep_count; j++) {
            struct gs_head dep;
            gs_batch_dep(&head, j, &dep);
            depends = depends || (gs_origin_equal(&dep.origin, &earlier->by) && dep.seq >= earlier->seq);
        }
    }
    return depends && earlier->seq > 0;
}

static void check_one_suspended(struct sim_world *world, const struct sim_node *node) {
    const struct gs_closings *closings = node->core->closings;
    for (uint32_t i = 0; i < closings->suspension_count; i++) {
        for (uint32_t j = 0; j < i; j++) {
            const struct gs_suspension *one = &closings->suspensions[i];
            const struct gs_suspension *other = &closings->suspensions[j];
            if (one->held.seq > 0 && other->held.seq > 0 && !same_key(&one->key, &other->key) &&
                sim_judges(world, SIM_CHECK_ONE_SUSPENDED, NULL) &&
                !depends_on(&node->disk, &one->held, &other->ended) &&
                !depends_on(&node->disk, &other->held, &one->ended)) {
                sim_fail(world, "one-suspended: suspensions %u and %u of different regions overlap", j, i);
            }
        }
    }
}

/* Returns the number at the end of the text, or 0. */
static uint32_t read_number(struct gs_slice text) {
    uint32_t number = 0;
    for (size_t i = 0; i < text.length; i++) {
        number = text.bytes[i] >= '0' && text.bytes[i] <= '9' ? number * 10 + (uint32_t)(text.bytes[i] - '0') : 0;
    }
    return number % SIM_PLAY_MAX;
}

static void count_event(void *context, const gs_origin *origin, const struct gs_event *event) {
    struct census *census = context;
    (void)origin;
    if (!gs_slice_is(event->actor, "gs.timer")) {
        census->events[gs_slice_is(event->event_type, SIM_THING) ? 0 : read_number(event->actor)]++;
        return;
    }
    for (uint32_t i = 0; i < event->change_count; i++) {
        const struct gs_delta *delta = &event->changes[i].delta;
        for (uint32_t j = 0; gs_slice_is(event->changes[i].aggregate_type, SIM_HERO) && j < delta->count; j++) {
            const struct gs_change *change = &delta->changes[j];
            census->firings[change->kind == GS_OP_INCREMENT ? read_number(change->path.names[0]) : 0]++;
        }
    }
}

static struct census *take_census(struct sim_world *world, uint32_t node) {
    struct census *census = calloc(1, sizeof *census);
    if (census == NULL) {
        abort();
    }
    sim_disk_visit(world, &world->nodes[node].disk, count_event, census);
    return census;
}

bool sim_alarm_has_fired(struct sim_world *world, uint32_t node, uint32_t request) {
    struct census *census = take_census(world, node);
    const bool has_fired = census->firings[request] > 0;
    free(census);
    return has_fired;
}

static bool is_listed(struct sim_world *world, const struct acknowledged *write) {
    struct gs_command *command = gs_command_new(GS_COMMAND_FORKS);
    command->request.forks.with_changes = true;
    command->owner = (void *)&world->asked;
    sim_node_step(world, &world->nodes[write->node],
                  &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
    bool listed = false;
    for (uint32_t i = 0; command->owner == NULL && i < command->result.forks.rejection_count; i++) {
        const struct gs_import_rejection *rejection = &command->result.forks.rejections[i];
        struct gs_record record;
        struct gs_batch_head head;
        listed = listed || (rejection->seq == write->event.seq && gs_record_parse(rejection->batch, &record) == 0 &&
                            gs_batch_parse_head(record.batch.bytes, record.batch.length, &head) == 0 &&
                            gs_origin_equal(&head.origin, &write->event.origin));
    }
    gs_command_free(command);
    return listed;
}

bool sim_was_suspended(const struct sim_world *world, uint32_t node) {
    const struct sim_node *running = world->nodes;
    while (running->core == NULL) {
        running++;
    }
    const struct gs_closings *closings = running->core->closings;
    bool was = false;
    for (uint32_t i = 0; i < closings->suspension_count; i++) {
        const struct gs_suspension *suspension = &closings->suspensions[i];
        was = was || (suspension->held.seq > 0 && same_key(&suspension->key, &world->nodes[node].keys.public_key));
    }
    return was;
}

static void check_copies(struct sim_world *world, const struct acknowledged *write, bool is_kept, bool is_promised) {
    const bool has_period = world->plan.suspend_after_ms[write->node] > 0;
    uint32_t regions = 0;
    const char *exemption = NULL;
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        const struct sim_loss *loss = sim_loss_find(world, i, &write->event.origin, write->event.seq);
        regions += loss != NULL || sim_region_holds(world, i, &write->event.origin, write->event.seq) ? 1 : 0;
        if (is_kept || loss == NULL) {
            continue;
        }
        const bool is_voter = i != write->node || (!is_promised && !sim_was_suspended(world, i));
        if (loss->cause == SIM_LOSS_FAULT) {
            exemption = "one region lost its disk, and the other was suspended";
        } else if (is_voter && world->play->disk_lost_ms[i] > 0 && !(is_promised && has_period)) {
            exemption = "a voter stored it after the loss of its disk and its vote";
        }
    }
    if ((is_promised || (regions > 1 && !is_kept)) && sim_judges(world, SIM_CHECK_TWO_COPIES, exemption) && !is_kept) {
        sim_fail(world, "two-copies: event %02x%02x:%llu of node %u was stored in two regions, and is lost",
                 write->event.origin.bytes[0], write->event.origin.bytes[1], (unsigned long long)write->event.seq,
                 write->node);
    }
}

static void check_write(struct sim_world *world, const struct acknowledged *write, bool is_promised) {
    const bool is_kept = sim_region_holds(world, 0, &write->event.origin, write->event.seq);
    const enum sim_check check = write->is_plain ? SIM_CHECK_MERGED : SIM_CHECK_LISTED;
    const bool has_lost_disk = world->play->disk_lost_ms[write->node] >= write->at_ms;
    const char *wrong = NULL;
    check_copies(world, write, is_kept, is_promised);
    if (!is_kept && !write->is_plain && write->copies > 0) {
        wrong = "was applied again";
    } else if (!is_kept && sim_judges(world, check, has_lost_disk ? "the region has lost its disk since" : NULL)) {
        wrong = write->is_plain
                    ? (write->copies > 0 || (write->follows_loss && is_listed(world, write)) ? NULL : "is not merged")
                    : (is_listed(world, write) ? NULL : "is not listed");
    }
    if (wrong != NULL) {
        sim_fail(world, "%s: the lost event %02x%02x:%llu of node %u %s", sim_floors[check].name,
                 write->event.origin.bytes[0], write->event.origin.bytes[1], (unsigned long long)write->event.seq,
                 write->node, wrong);
    }
}

static bool follows_loss(const struct sim_world *world, const struct census *census,
                         const struct sim_play_request *request) {
    bool follows = false;
    for (uint32_t i = 1; !follows && i < world->play->count; i++) {
        const struct sim_play_request *other = &world->play->requests[i];
        follows = (other->kind == SIM_PLAY_SPEND || other->kind == SIM_PLAY_DRAW || other->node != request->node) &&
                  other->outcome != SIM_PLAY_REJECTED && other->sent_ms <= request->ended_ms &&
                  census->events[i] == 0 && strcmp(other->id, request->id) == 0;
    }
    return follows;
}

static void check_request(struct sim_world *world, const struct census *census, uint32_t number) {
    const struct sim_play_request *request = &world->play->requests[number];
    const uint32_t events = census->events[number];
    const uint32_t firings = census->firings[number];
    sim_judged(world, SIM_CHECK_ONCE);
    if (events > (request->outcome == SIM_PLAY_REJECTED ? 0U : 1U)) {
        sim_fail(world, "once: request %u has %u events in the log", number, events);
    }
    if (request->outcome == SIM_PLAY_ACKNOWLEDGED) {
        const struct acknowledged write = {.node = request->node,
                                           .event = request->event,
                                           .at_ms = request->ended_ms,
                                           .is_plain = request->kind <= SIM_PLAY_REWARD,
                                           .follows_loss = events == 0 && follows_loss(world, census, request),
                                           .copies = events};
        check_write(world, &write, request->kind == SIM_PLAY_STORE);
    }
    const bool may_be_ahead = world->plan.wrong_clocks && firings < events;
    if (request->kind == SIM_PLAY_ALARM &&
        sim_judges(world, SIM_CHECK_FIRED_ONCE, may_be_ahead ? "a wrong clock may have set it" : NULL) &&
        firings != events) {
        sim_fail(world, "fired-once: request %u has set %u timers, which fired %u times", number, events, firings);
    }
}

void sim_check_suspensions(struct sim_world *world) {
    struct census *census = take_census(world, 0);
    check_one_suspended(world, &world->nodes[0]);
    for (uint32_t i = 1; i < world->play->count && !world->failed; i++) {
        check_request(world, census, i);
    }
    for (uint32_t i = 1; i <= world->homes->count && !world->failed; i++) {
        const struct sim_home_call *call = &world->homes->calls[i];
        if (call->outcome == SIM_HOME_WRITTEN) { /* homes_model.c finds one that was applied again */
            const struct acknowledged write = {
                .node = call->node, .event = {.origin = call->origin, .seq = call->seq}, .at_ms = call->ended_ms};
            check_write(world, &write, false);
        }
    }
    free(census);
}
