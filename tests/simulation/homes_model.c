/* The model of aggregates with homes: one machine that carries out one call after the other. All calls of a world must
 * fit it (strict serializability, and with it linearizability of each thing). The log that all agree on gives the order
 * of the writes, so there is nothing to search:
 *
 *   line      who wrote a thing had applied the write before it, and all that was written before there were homes
 *   guard     a swap was written only where the thing held what it asked for
 *   whole     an event has all things of its call; a request has one event, wherever it was repeated
 *   refused   what was refused is not in the log
 *   kept      what was acknowledged is, unless no disk of a region that stays held it any more (G1)
 *   time      each write can be given a moment between its call and its answer, in the order of the lines of all things
 *   seen      so can each read and each guard that failed, at which the thing held what they said
 *
 * Left out of `seen` is who may have seen a write that was lost afterwards, and what an overruled incarnation said;
 * of `line`, what a region wrote before the type had homes for it, if it lost a disk, was cloned, was retired or joined
 * late: the life that wrote it has then taken no part in the agreement. Where all disks were lost and a backup has come
 * back, two clusters were joined: the order of what they wrote is not judged, but that of all calls after the faults
 * is. */
#include "node/core/home/home.h"
#include "tests/simulation/homes.h"

#include <stdlib.h>
#include <string.h>

enum { ORIGINS_MAX = 512, NEAR_MS = 20 /* a message arrives before the copy has taken its link */ };

static const char joined[] = "two clusters were joined";

/* What an origin had applied when it wrote its last batch so far. */
struct writer {
    gs_origin origin;
    struct gs_vector seen;
};

/* The event of a call. */
struct written {
    struct gs_head at;               /* seq 0: it has none; the hash is not used */
    uint64_t earliest_ms, latest_ms; /* its moment */
    uint32_t before[SIM_THINGS];     /* the call before it in the line of each of its things; 0: none */
};

/* The writes of a thing, from 1 on. Before them it holds nothing, by call 0. */
struct line {
    uint32_t count;
    uint32_t calls[SIM_HOME_CALLS_MAX + 1], values[SIM_HOME_CALLS_MAX + 1];
};

struct reading {
    struct sim_world *world;
    const struct sim_homes *homes;
    const struct sim_disk *disk; /* with the final log */
    uint32_t writer_count;
    struct writer writers[ORIGINS_MAX];
    struct line lines[SIM_THINGS];
    struct written written[SIM_HOME_CALLS_MAX + 1];
    uint32_t by_request[SIM_HOME_CALLS_MAX + 1]; /* the call that wrote it */
    uint32_t order[SIM_HOME_CALLS_MAX];          /* calls, as the log has them */
    uint32_t count;
};

static struct writer *find_writer(struct reading *reading, const gs_origin *origin) {
    uint32_t i = 0;
    while (i < reading->writer_count && !gs_origin_equal(&reading->writers[i].origin, origin)) {
        i++;
    }
    if (i == reading->writer_count) {
        if (i == ORIGINS_MAX) {
            sim_fail(reading->world, "homes: more than %d origins", ORIGINS_MAX);
            return NULL;
        }
        reading->writers[i].origin = *origin;
        reading->writer_count++;
    }
    return &reading->writers[i];
}

static void require(const struct reading *reading, bool holds, uint32_t number, const char *wrong) {
    const struct sim_home_call *made = &reading->homes->calls[number];
    if (!holds) {
        sim_fail(reading->world, "homes: %s: call %u (kind %d, thing %u, value %u) at node %u, from %llu to %llu ms",
                 wrong, number, (int)made->kind, made->first, made->value, made->node,
                 (unsigned long long)made->begun_ms, (unsigned long long)made->ended_ms);
    }
}

static bool touches(const struct sim_home_call *made, uint32_t thing) {
    return made->kind != SIM_HOME_READ && made->kind != SIM_HOME_MOVE &&
           (thing + SIM_THINGS - made->first) % SIM_THINGS < made->count;
}

/* False: nobody has promised it a place in a line. */
static bool has_place(const struct reading *reading, const struct sim_home_call *made) {
    return made->kind != SIM_HOME_EARLY && (!reading->homes->joined || made->begun_ms > reading->world->plan.chaos_ms);
}

static bool is_in_line(const struct reading *reading, const struct sim_home_call *made) {
    return made->kind != SIM_HOME_EARLY ||
           (reading->homes->loss_ms[made->node] == 0 && !sim_is_out(reading->world, made->node) &&
            !sim_is_cloned(reading->world, made->node));
}

static bool is_before_joining(const struct reading *reading, const struct sim_home_call *made) {
    return made->kind == SIM_HOME_EARLY && (reading->world->latecomers >> made->node & 1) != 0;
}

static const char *why_unordered(const struct reading *reading, const struct sim_home_call *one,
                                 const struct sim_home_call *other) {
    if (!is_in_line(reading, one) || !is_in_line(reading, other)) {
        return "written before homes, by a region that then lost a disk, was cloned or was retired";
    }
    if (is_before_joining(reading, one) || is_before_joining(reading, other)) {
        return "written before homes, by a region that a majority had launched without";
    }
    return has_place(reading, one) || has_place(reading, other) ? NULL : joined;
}

/* Two writes of a thing may not know of each other only if both are early. */
static void check_past(const struct reading *reading, const struct writer *writer, uint32_t number, uint32_t thing) {
    const struct sim_home_call *made = &reading->homes->calls[number];
    for (uint32_t i = 0; i < reading->count; i++) {
        const struct sim_home_call *other = &reading->homes->calls[reading->order[i]];
        const struct gs_head *at = &reading->written[reading->order[i]].at;
        bool both_early = made->kind == SIM_HOME_EARLY && other->kind == SIM_HOME_EARLY;
        if (touches(other, thing) && !both_early &&
            sim_judges(reading->world, SIM_CHECK_HOME_LINE, why_unordered(reading, made, other))) {
            require(reading, gs_vector_seq(&writer->seen, &at->origin) >= at->seq, number,
                    "line: two regions changed a thing without seeing each other");
        }
    }
}

static void follow_line(struct reading *reading, uint32_t number, uint32_t thing) {
    const struct sim_home_call *made = &reading->homes->calls[number];
    struct line *line = &reading->lines[thing];
    uint32_t before = line->calls[line->count];
    require(reading, made->kind != SIM_HOME_SWAP || thing != made->first || line->values[line->count] == made->value,
            number, "guard: it did not hold");
    reading->written[number].before[thing] = before;
    line->calls[++line->count] = number;
    line->values[line->count] = made->kind == SIM_HOME_DELETE && thing == made->first ? 0 : made->request;
    reading->world->home_writes++;
    reading->world->home_moves += before != 0 && reading->homes->calls[before].node != made->node ? 1 : 0;
}

static void read_event(struct reading *reading, struct writer *writer, const struct gs_event *event) {
    struct gs_head at = {.origin = writer->origin, .seq = event->seq};
    uint32_t number = 0;
    (void)gs_vector_set(&writer->seen, &at);
    if (!gs_slice_is(event->event_type, SIM_THING) || reading->world->failed) {
        return;
    }
    for (size_t i = 0; i < event->actor.length; i++) {
        number = number * 10 + (uint32_t)(event->actor.bytes[i] - '0');
    }
    const struct sim_home_call *made = &reading->homes->calls[number];
    require(reading, made->outcome == SIM_HOME_WRITTEN || made->outcome == SIM_HOME_UNKNOWN, number,
            "refused: it is in the log");
    require(reading, reading->by_request[made->request] == 0 || !has_place(reading, made), number,
            "whole: its request counts twice");
    require(reading, event->change_count == made->count, number, "whole: a thing is missing");
    reading->by_request[made->request] = number;
    reading->written[number] = (struct written){.at = at, .earliest_ms = made->begun_ms, .latest_ms = UINT64_MAX};
    for (uint32_t thing = 0; thing < SIM_THINGS; thing++) {
        if (touches(made, thing)) {
            check_past(reading, writer, number, thing);
        }
        if (touches(made, thing) && has_place(reading, made)) {
            follow_line(reading, number, thing);
        }
    }
    reading->order[reading->count++] = number;
}

static void read_record(struct reading *reading, const struct sim_record *stored) {
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    struct gs_batch_head head;
    struct gs_record record;
    if (gs_record_parse(gs_slice_make(stored->bytes, stored->length), &record) != 0 ||
        gs_batch_parse_head(record.batch.bytes, record.batch.length, &head) != 0 ||
        gs_batch_decode(&head, &arena, &events) != 0 || gs_record_attach_sealed(&record, events, head.count) != 0) {
        sim_fail(reading->world, "homes: a record does not decode");
        return;
    }
    struct writer *writer = find_writer(reading, &head.origin);
    for (uint32_t i = 0; writer != NULL && i < head.dep_count; i++) {
        struct gs_head dep;
        gs_batch_dep(&head, i, &dep);
        (void)gs_vector_set(&writer->seen, &dep);
    }
    for (uint32_t i = 0; writer != NULL && i < head.count; i++) {
        read_event(reading, writer, &events[i]);
    }
    gs_arena_close(&arena);
}

static void at_least(uint64_t *ms, uint64_t bound_ms) {
    *ms = *ms > bound_ms ? *ms : bound_ms;
}

static void at_most(uint64_t *ms, uint64_t bound_ms) {
    *ms = *ms < bound_ms ? *ms : bound_ms;
}

/* A copy of a disk costs no other region a write, and its original none as long as that runs and is heard. It is
 * the one that stops if the copy's clock says that the copy has begun first. */
static bool may_lose(const struct sim_world *world, uint32_t node) {
    const struct sim_plan *plan = &world->plan;
    bool was_away = plan->partitions || plan->crashes || plan->failed_commits || plan->leaves || plan->pauses ||
                    plan->slow_links || plan->loss_percent > 0 || plan->delay_ms_max > NEAR_MS ||
                    ((plan->clock_steps || plan->clock_drift) && world->original_gave_way);
    return !plan->clones || plan->images || node == world->copy || (sim_is_cloned(world, node) && was_away);
}

static void check_kept(struct reading *reading, uint32_t number) {
    const struct sim_home_call *made = &reading->homes->calls[number];
    struct written *written = &reading->written[reading->by_request[made->request]];
    bool is_there = written->at.seq == made->seq && gs_origin_equal(&written->at.origin, &made->origin);
    const char *exemption = NULL;
    if (!is_there && sim_is_out(reading->world, made->node)) {
        exemption = "only the retired region held it";
    } else if (!is_there && made->lost && may_lose(reading->world, made->node)) {
        exemption = sim_is_cloned(reading->world, made->node) ? "written by a region that ran twice"
                                                              : "the last disk that held it was lost";
    }
    if (sim_judges(reading->world, SIM_CHECK_HOME_KEPT, exemption)) {
        require(reading, is_there, number, "kept: it is not in the log");
    }
    if (is_there && !made->lost) {
        at_most(&written->latest_ms, made->ended_ms);
    }
}

/* No moment is before those that it follows. */
static void check_time(struct reading *reading) {
    for (uint32_t i = 0; i < reading->count; i++) {
        struct written *forward = &reading->written[reading->order[i]];
        const struct written *backward = &reading->written[reading->order[reading->count - 1 - i]];
        for (uint32_t thing = 0; thing < SIM_THINGS; thing++) {
            at_least(&forward->earliest_ms, reading->written[forward->before[thing]].earliest_ms);
            at_most(&reading->written[backward->before[thing]].latest_ms, backward->latest_ms);
        }
        require(reading, forward->earliest_ms <= forward->latest_ms, reading->order[i],
                "time: it stands behind what began after its answer");
    }
}

static bool fits(const struct sim_home_call *made, uint32_t value) {
    return (value == made->value) != (made->kind == SIM_HOME_SWAP);
}

/* Returns why the call may have seen a value that the final log does not explain, or NULL. The node must have lost
 * records after the answer. Then either a write of this thing that is not in the log explains the value, or a write of
 * this thing was on no disk, and came back with a backup that replaced what the call saw. */
static const char *why_seen_is_lost(const struct reading *reading, const struct sim_home_call *made) {
    bool forgot = reading->homes->loss_ms[made->node] >= made->ended_ms || sim_is_out(reading->world, made->node);
    for (uint32_t i = 1; forgot && i <= reading->homes->count; i++) {
        const struct sim_home_call *other = &reading->homes->calls[i];
        if (other->kind == SIM_HOME_EARLY || !touches(other, made->first) || other->begun_ms > made->ended_ms) {
            continue;
        }
        bool gone = reading->written[i].at.seq == 0 &&
                    (other->outcome == SIM_HOME_UNKNOWN || other->outcome == SIM_HOME_WRITTEN);
        uint32_t value = other->kind == SIM_HOME_DELETE && other->first == made->first ? 0 : other->request;
        if (other->lost && !gone && other->ended_ms <= made->ended_ms) {
            return "a lost write of the thing came back";
        }
        if (gone && fits(made, value)) {
            return "a write that was lost later explains the value";
        }
    }
    return NULL;
}

static const char *why_not_seen(const struct reading *reading, const struct sim_home_call *made) {
    if (!has_place(reading, made)) {
        return joined;
    }
    if (made->branch.seq > 0 && !sim_disk_has(reading->disk, &made->branch)) {
        return "the node was on a branch that was not kept";
    }
    return made->overruled != NULL ? made->overruled : why_seen_is_lost(reading, made);
}

/* Where only one place in the line fits, that binds the writes around it, and through them all other calls. */
static void check_seen(struct reading *reading, uint32_t number) {
    const struct sim_home_call *made = &reading->homes->calls[number];
    const struct line *line = &reading->lines[made->first];
    uint32_t places = 0;
    uint32_t place = 0;
    for (uint32_t i = 0; i <= line->count; i++) {
        if (fits(made, line->values[i]) && reading->written[line->calls[i]].earliest_ms <= made->ended_ms &&
            (i == line->count || reading->written[line->calls[i + 1]].latest_ms >= made->begun_ms)) {
            places++;
            place = i;
        }
    }
    require(reading, places > 0, number, "seen: the thing did not hold that at the time");
    reading->world->home_looks++;
    if (places == 1) {
        at_most(&reading->written[line->calls[place]].latest_ms, made->ended_ms);
        if (place < line->count) {
            at_least(&reading->written[line->calls[place + 1]].earliest_ms, made->begun_ms);
        }
        check_time(reading);
    }
}

void sim_homes_judge(struct sim_world *world, const struct sim_node *node) {
    const struct sim_homes *homes = world->homes;
    struct reading *reading = calloc(1, sizeof *reading);
    reading->world = world;
    reading->homes = homes;
    reading->disk = &node->disk;
    for (uint32_t i = 0; i < node->disk.count && !world->failed; i++) {
        read_record(reading, &node->disk.records[i]);
    }
    for (uint32_t i = 1; i <= homes->count; i++) {
        if (homes->calls[i].outcome == SIM_HOME_WRITTEN) {
            check_kept(reading, i);
        }
    }
    check_time(reading);
    for (uint32_t i = 1; i <= homes->count; i++) {
        const struct sim_home_call *made = &homes->calls[i];
        if (made->outcome == SIM_HOME_SAW && sim_judges(world, SIM_CHECK_HOME_SEEN, why_not_seen(reading, made))) {
            check_seen(reading, i);
        }
    }
    for (uint32_t i = 0; i < reading->writer_count; i++) {
        gs_vector_close(&reading->writers[i].seen);
    }
    free(reading);
}
