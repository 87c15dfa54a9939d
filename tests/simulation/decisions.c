/* The operator who decides about a fork, and the store that cuts a log after it. He decides at a random node that knows
 * where the histories part: a random branch is kept, the other one dropped or imported by a random region. */
#include "node/core/origins/registry.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/storage.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/losses.h"
#include "tests/simulation/rewinds.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

struct gs_slice sim_copy_text(struct gs_arena *arena, const char *text) {
    return gs_slice_make(gs_arena_copy(arena, text, strlen(text)), strlen(text));
}

struct gs_slice sim_copy_value(struct gs_arena *arena, struct gs_buffer *buffer) {
    struct gs_slice value = gs_slice_make(gs_arena_copy(arena, buffer->bytes, buffer->length), buffer->length);
    gs_buffer_close(buffer);
    return value;
}

/* What the node may decide: 0, or why there is nothing to decide. */
static int ask(struct sim_world *world, struct sim_node *node, const gs_origin *origin,
               struct gs_fork_choice *ret_choice) {
    char id[2 * GS_ORIGIN_SIZE + 1];
    struct gs_command *command = gs_command_new(GS_COMMAND_FORKS);
    sodium_bin2hex(id, sizeof id, origin->bytes, GS_ORIGIN_SIZE);
    command->request.forks.id = sim_copy_text(&command->arena, id);
    world->asked = command;
    sim_node_step(world, node, &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
    world->asked = NULL;
    int error = command->error;
    if (error == 0) {
        *ret_choice = *command->result.forks.choice;
    }
    gs_command_free(command);
    return error;
}

static void make_decision(struct sim_world *world, const gs_origin *origin, const struct gs_fork_choice *choice,
                          struct gs_command *command) {
    struct gs_arena *arena = &command->arena;
    struct gs_fork_verdict verdict = {.seq = choice->seq, .point = choice->point};
    uint32_t kept = choice->alone ? choice->here[1] : (uint32_t)sim_below(&world->rng, 2);
    char id[2 * GS_ORIGIN_SIZE + 1];
    verdict.keep = choice->branches[kept];
    if (!choice->alone && sim_chance(&world->rng, 60)) {
        uint32_t importer = sim_region_of(world, (uint32_t)sim_below(&world->rng, world->plan.nodes));
        snprintf(verdict.importer, sizeof verdict.importer, "region-%u", (unsigned)importer);
        world->decisions.importers |= UINT32_C(1) << importer;
    }
    struct gs_buffer value = {0};
    gs_fork_verdict_write(&verdict, &value);
    struct gs_slice *path = gs_arena_alloc(arena, sizeof *path);
    struct gs_op *op = gs_arena_alloc(arena, sizeof *op);
    struct gs_write_change *change = gs_arena_alloc(arena, sizeof *change);
    struct gs_write *write = gs_arena_alloc(arena, sizeof *write);
    *path = sim_copy_text(arena, "decision");
    *op =
        (struct gs_op){.kind = GS_OP_SET, .path = {.depth = 1, .names = path}, .value = sim_copy_value(arena, &value)};
    sodium_bin2hex(id, sizeof id, origin->bytes, GS_ORIGIN_SIZE);
    *change = (struct gs_write_change){.aggregate_type = sim_copy_text(arena, GS_FORK_TYPE),
                                       .aggregate_id = sim_copy_text(arena, id),
                                       .ops = op,
                                       .op_count = 1,
                                       .prefix = "/ops"};
    *write = (struct gs_write){.event_type = sim_copy_text(arena, "gs.fork.decided"),
                               .actor = sim_copy_text(arena, "operator"),
                               .internal = true,
                               .change_count = 1,
                               .changes = change};
    command->request.write.writes = write;
    command->request.write.count = 1;
}

/* At a node that can, and for the only history once the copy is switched off; now and then at a second one that has not
 * heard of it. */
void sim_decide(struct sim_world *world, const gs_origin *origin) {
    struct sim_decisions *decisions = &world->decisions;
    uint32_t index = (uint32_t)sim_below(&world->rng, world->plan.nodes);
    struct sim_node *node = &world->nodes[index];
    struct gs_fork_choice choice = {0};
    if (node->core == NULL || decisions->command != NULL || (decisions->decided && !sim_chance(&world->rng, 3)) ||
        ask(world, node, origin, &choice) != 0 || !(choice.located || (choice.alone && world->healed)) ||
        choice.decided) {
        return;
    }
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    make_decision(world, origin, &choice, command);
    decisions->command = command;
    decisions->decider = index;
    sim_node_step(world, node, &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
}

void sim_decide_any(struct sim_world *world) {
    const struct gs_core *core = world->nodes[sim_below(&world->rng, world->plan.nodes)].core;
    for (uint32_t i = 0; core != NULL && i < core->origins.count; i++) {
        if (core->origins.list[i]->forked) {
            const gs_origin origin = core->origins.list[i]->origin; /* the core may end over it */
            sim_decide(world, &origin);
            return;
        }
    }
}

void sim_decision_answered(struct sim_world *world, struct gs_command *command) {
    struct sim_decisions *decisions = &world->decisions;
    if (command->error == 0 && command->result.write.items[0].error != 0) {
        sim_fail(world, "a decision is refused: %s", command->result.write.items[0].problem.detail);
    }
    decisions->decided = decisions->decided || command->error == 0;
    decisions->command = NULL;
    gs_command_free(command);
}

void sim_decision_crashed(struct sim_world *world, const struct sim_node *node) {
    if (world->decisions.command != NULL && world->decisions.decider == node->index) {
        gs_command_free(world->decisions.command);
        world->decisions.command = NULL;
    }
}

/* Events of types with homes are never imported: they stay listed for a person. Of a disk that was found, nothing more
 * is asked than a try: rules may refuse it by now. The same holds for spending, which the other branch may have done.
 */
static bool imports_wait(const struct gs_core *core, bool a_try_is_enough) {
    bool any = false;
    for (uint32_t i = 0; core != NULL && i < core->import->item_count && !any; i++) {
        const struct gs_import_item *item = &core->import->items[i];
        any = !item->done && (a_try_is_enough ? item->error == 0 : item->error != GS_EHOME);
    }
    return any;
}

bool sim_forks_done(const struct sim_world *world) {
    /* A node also cuts its log if it alone holds a batch of a region that was restored. */
    for (uint32_t i = 0; (world->found > 0 || world->plan.restored_disks) && i < world->plan.nodes; i++) {
        if (imports_wait(world->nodes[i].core, true)) {
            return false;
        }
    }
    for (uint32_t i = 0; (world->plan.forks || world->plan.images) && i < world->plan.nodes; i++) {
        struct gs_core_stats stats = {0};
        if (world->nodes[i].core == NULL) {
            return false;
        }
        gs_core_get_stats(world->nodes[i].core, &stats);
        if (stats.forks > 0 || imports_wait(world->nodes[i].core, world->plan.grants) ||
            (stats.causal_bytes > 0 && !world->plan.images)) {
            return false;
        }
    }
    return world->decisions.command == NULL;
}

/* Told by the type that make_decision gives its event, which the product does not look at. */
static bool holds_decision(const struct sim_record *record) {
    struct gs_record parts;
    struct gs_batch_head head;
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    bool holds = false;
    if (gs_record_parse(gs_slice_make(record->bytes, record->length), &parts) == 0 &&
        gs_batch_parse_head(parts.batch.bytes, parts.batch.length, &head) == 0 &&
        gs_batch_decode(&head, &arena, &events) == 0) {
        for (uint32_t i = 0; i < head.count; i++) {
            holds = holds || gs_slice_is(events[i].event_type, "gs.fork.decided");
        }
    }
    gs_arena_close(&arena);
    return holds;
}

/* A decision stays when its event goes. Its first note is seldom lost, so nothing else would miss this one soon. */
static void keep_decision(struct sim_world *world, struct sim_node *node, const struct sim_record *record) {
    struct gs_core_note note = {0};
    bool found = false;
    if (gs_cut_decision(gs_slice_make(record->bytes, record->length), note.name, &note.bytes, &found) != 0) {
        sim_fail(world, "node %u cannot read a record that it cuts", node->index);
    }
    if (found) {
        sim_disk_note(world, &node->disk, &note);
    } else if (holds_decision(record)) {
        sim_fail(world, "node %u cuts a decision out of its log, and keeps no note of it", node->index);
    }
    gs_buffer_close(&note.bytes);
}

/* What is to be imported is on the disk before the log is cut; a crash between the two does it all again. */
void sim_node_cut(struct sim_world *world, struct sim_node *node, const struct gs_cut *cut) {
    struct gs_cut_walk walk;
    struct sim_disk kept = {0};
    struct gs_buffer ours = {0};
    struct gs_buffer others = {0};
    const struct gs_cut_series *other_series = &walk.series[0];
    const struct gs_cut_series *our_series = &walk.series[1];
    uint32_t after = node->disk.count;
    char region[32];
    snprintf(region, sizeof region, "region-%u", (unsigned)sim_region_of(world, node->index));
    sim_truncate_crash(world, node); /* the store has done it before, or never will */
    gs_cut_begin(&walk, cut, &node->keys.public_key, region);
    for (uint32_t i = 0; i < node->disk.count; i++) {
        const struct sim_record *record = &node->disk.records[i];
        enum gs_cut_fate fate = GS_CUT_KEEPS;
        if (gs_cut_next(&walk, gs_slice_make(record->bytes, record->length), &fate) != 0) {
            sim_fail(world, "node %u cannot cut its log", node->index);
        }
        if (fate == GS_CUT_KEEPS) {
            struct gs_batch_head head = {.origin = record->head.origin,
                                         .first_seq = record->first_seq,
                                         .count = (uint32_t)(record->head.seq - record->first_seq + 1),
                                         .hash = record->head.hash};
            sim_disk_append(&kept, record->bytes, record->length, &head);
            kept.records[kept.count - 1].gone = record->gone;
            continue;
        }
        after = i < after ? i : after;
        keep_decision(world, node, record);
        if (fate == GS_CUT_OURS) {
            gs_buffer_append(&ours, record->bytes, record->length);
        } else {
            gs_buffer_append(&others, record->bytes, record->length);
        }
    }
    gs_cut_close(&walk);
    struct gs_core_note note = {0};
    world->cuts++;
    world->imported += our_series->count;
    if (our_series->count > 0) {
        gs_cut_note_name(cut, true, our_series, note.name);
        gs_cut_note_begin(our_series->count, &note.bytes);
        gs_buffer_append(&note.bytes, ours.bytes, ours.length);
        sim_disk_note(world, &node->disk, &note);
    }
    if (other_series->count > 0) { /* nobody imports these, but the erasures among them still count */
        struct gs_core_note left = {0};
        gs_cut_note_name(cut, false, other_series, left.name);
        gs_cut_note_begin(other_series->count, &left.bytes);
        gs_buffer_append(&left.bytes, others.bytes, others.length);
        sim_disk_note(world, &node->disk, &left);
    }
    gs_buffer_close(&ours);
    gs_buffer_close(&others);
    if (!world->healed && sim_chance(&world->rng, 20)) {
        sim_disk_clear(&kept); /* power is lost here */
        return;
    }
    const bool keeps_checkpoint = sim_rewind(world, node, after, cut->is_suspension);
    if (!keeps_checkpoint && node->disk.base.position > 0 && cut->is_suspension) { /* as gs_set_log_aside */
        struct gs_core_note stale = {.name = GS_NOTE_STALE};
        gs_buffer_byte(&stale.bytes, 1);
        sim_disk_note(world, &node->disk, &stale);
        sim_disk_clear(&kept);
        gs_keep_free(node->pending_keep);
        node->pending_keep = NULL;
        sim_set_aside(world, node);
        sim_homes_forgive(world, node);
        return;
    }
    struct gs_core_note self = {.name = "self"};
    sim_disk_note(world, &node->disk, &self);
    memcpy(kept.notes, node->disk.notes, sizeof kept.notes);
    memset(node->disk.notes, 0, sizeof node->disk.notes);
    gs_keep_free(node->pending_keep); /* the store has written it before, or never will */
    node->pending_keep = NULL;
    if (keeps_checkpoint) {
        kept.keeps = node->disk.keeps;
        kept.keep_count = kept.safe_keeps = node->disk.keep_count;
        gs_base_copy(&kept.base, &node->disk.base);
        node->disk.keeps = NULL;
        node->disk.keep_count = 0;
    }
    sim_disk_clear(&node->disk);
    node->disk = kept;
    sim_losses_record(world, node, SIM_LOSS_CUT);
    sim_homes_forgive(world, node);
    sim_node_disk_changed(node);
}
