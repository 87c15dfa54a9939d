/* Forks, for people: where the histories part, which one is here, who waits, what was decided, what is imported. */
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/fork_import.h"
#include "node/core/forks/fork_point.h"
#include "node/core/forks/forks.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"

#include <globalstate/json_document.h>

#include <sodium.h>
#include <string.h>

static void write_region(const struct gs_core *core, const gs_origin *origin, struct gs_buffer *out) {
    gs_json_open_text(out, "region");
    gs_registry_write_name(core, origin, out);
    gs_json_close_text(out);
}

static bool is_here(const struct gs_core *core, const struct gs_origin_state *origin,
                    const struct gs_batch_head *branch) {
    return origin->has_here && gs_vector_seq(&core->log.stored, &origin->origin) >= branch->first_seq &&
           memcmp(&origin->here, &branch->hash, sizeof origin->here) == 0;
}

static void write_branch(const struct gs_core *core, const struct gs_origin_state *origin,
                         const struct gs_batch_head *branch, struct gs_buffer *out) {
    bool here = is_here(core, origin, branch);
    uint64_t stored = gs_vector_seq(&core->log.stored, &origin->origin);
    gs_json_object(out, NULL);
    gs_json_hex(out, "hash", branch->hash.bytes, GS_HASH_SIZE);
    gs_json_uint(out, "firstSeq", branch->first_seq);
    gs_json_uint(out, "lastSeq", gs_batch_last_seq(branch));
    gs_json_bool(out, "here", here);
    gs_json_uint(out, "eventsHere", here ? stored - branch->first_seq + 1 : 0);
    if (here && gs_fork_has_one_history(core, origin)) {
        gs_json_bool(out, "alone", true);
    }
    if (!here && origin->has_here && origin->other_holder[0] != '\0') {
        gs_json_text(out, "heldBy", origin->other_holder);
    }
    gs_json_end_object(out);
}

static void write_branches(const struct gs_core *core, const struct gs_origin_state *origin, struct gs_buffer *out) {
    struct gs_message message;
    struct gs_batch_head heads[2];
    bool known = gs_forks_read_proof(origin, &message, heads);
    gs_json_bool(out, "located", known && origin->located);
    if (known && origin->located) {
        gs_json_uint(out, "pointSeq", heads[0].first_seq - 1);
    }
    gs_json_array(out, "branches");
    for (int i = 0; known && i < 2; i++) {
        write_branch(core, origin, &heads[i], out);
    }
    gs_json_end_array(out);
    if (known) {
        gs_message_close(&message);
    }
}

/* Whose batches wait for a part of the origin's history that is not here. */
static void write_waiting(const struct gs_core *core, const gs_origin *forked, struct gs_buffer *out) {
    gs_json_array(out, "waiting");
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (origin->waiting == NULL || !gs_origin_equal(&origin->waiting->blocker.origin, forked)) {
            continue;
        }
        uint32_t batches = 0;
        for (const struct gs_waiting *waiting = origin->waiting; waiting != NULL; waiting = waiting->next) {
            batches++;
        }
        gs_json_object(out, NULL);
        write_region(core, &origin->origin, out);
        gs_json_uint(out, "batches", batches);
        gs_json_uint(out, "bytes", origin->waiting_bytes);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
}

static const char *state_of(const struct gs_origin_state *origin, const struct gs_decision *decision) {
    if (decision == NULL) {
        return "undecided";
    }
    switch (decision->state) {
    case GS_DECISION_OPEN:
    case GS_DECISION_CUT:
        return "following";
    case GS_DECISION_UNFIT:
        return "unfit";
    default:
        return origin != NULL && origin->forked ? "forked_again" : "decided";
    }
}

static void write_decided(const struct gs_core *core, const struct gs_decided *decided, struct gs_buffer *out) {
    const struct gs_fork_verdict *verdict = &decided->verdict;
    gs_json_object(out, NULL);
    gs_json_uint(out, "pointSeq", verdict->seq);
    gs_json_hex(out, "keep", verdict->keep.bytes, GS_HASH_SIZE);
    gs_json_text(out, "others", verdict->importer[0] != '\0' ? "import" : "drop");
    if (verdict->importer[0] != '\0') {
        gs_json_text(out, "importer", verdict->importer);
    }
    write_region(core, &decided->by, out);
    gs_json_clock(out, "decidedAt", decided->clock);
    gs_json_end_object(out);
}

static void write_decision(const struct gs_core *core, const struct gs_decision *decision, struct gs_buffer *out) {
    gs_json_bool(out, "agreed", decision->keeps);
    gs_json_array(out, "decisions");
    for (uint32_t i = 0; i < decision->count; i++) {
        write_decided(core, &decision->decided[i], out);
    }
    gs_json_end_array(out);
}

static void write_fork(const struct gs_core *core, const gs_origin *of, struct gs_buffer *out) {
    const struct gs_origin_state *origin = gs_registry_find(core, of);
    const struct gs_decision *decision = gs_decision_find(core, of);
    gs_json_object(out, NULL);
    gs_json_hex(out, "origin", of->bytes, GS_ORIGIN_SIZE);
    write_region(core, of, out);
    gs_json_text(out, "state", state_of(origin, decision));
    gs_json_uint(out, "appliedSeq", gs_vector_seq(&core->log.stored, of));
    write_branches(core, origin, out);
    write_waiting(core, of, out);
    if (decision != NULL) {
        write_decision(core, decision, out);
    }
    gs_json_end_object(out);
}

/* The batch that was decoded last: items of one follow each other. */
struct decoded {
    const struct gs_buffer *bytes;
    struct gs_arena arena;
    struct gs_event *events; /* NULL: it cannot be */
};

/* What an event did that is in no log any more, for the person who may write it again. */
static void write_event(struct decoded *decoded, const struct gs_buffer *bytes, const struct gs_batch_head *head,
                        uint32_t index, struct gs_buffer *out) {
    if (decoded->bytes != bytes) {
        gs_arena_close(&decoded->arena);
        *decoded = (struct decoded){.bytes = bytes};
        (void)gs_batch_decode(head, &decoded->arena, &decoded->events);
    }
    if (decoded->events == NULL) {
        return;
    }
    const struct gs_event *event = &decoded->events[index];
    gs_json_clock(out, "timestamp", event->clock);
    gs_json_slice(out, "eventType", event->event_type);
    gs_json_slice(out, "actor", event->actor);
    gs_json_array(out, "changes");
    for (uint32_t i = 0; i < event->change_count; i++) {
        gs_json_object(out, NULL);
        gs_json_slice(out, "aggregateType", event->changes[i].aggregate_type);
        gs_json_slice(out, "aggregateId", event->changes[i].aggregate_id);
        gs_json_name(out, "ops");
        gs_delta_write_json(&event->changes[i].delta, out);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
}

static void write_imports(const struct gs_core *core, bool with_changes, struct gs_buffer *out) {
    const struct gs_import *import = &core->import;
    uint32_t shown = 0;
    struct decoded decoded = {0};
    gs_json_object(out, "imports");
    gs_json_uint(out, "written", import->done);
    gs_json_uint(out, "waiting", gs_import_waiting(import));
    gs_json_array(out, "refused");
    for (uint32_t i = 0; i < import->item_count && shown < GS_IMPORT_REFUSED_MAX; i++) {
        const struct gs_import_item *item = &import->items[i];
        const struct gs_buffer *bytes = &import->notes[item->note].records[item->record];
        struct gs_record record;
        struct gs_batch_head head;
        if (item->done || item->error == 0 ||
            gs_record_parse(gs_slice_make(bytes->bytes, bytes->length), &record) != 0 ||
            gs_batch_parse_head(record.batch.bytes, record.batch.length, &head) != 0) {
            continue;
        }
        shown++;
        gs_json_object(out, NULL);
        write_region(core, &head.origin, out);
        gs_json_uint(out, "seq", head.first_seq + item->event);
        gs_json_text(out, "detail", item->detail != NULL ? item->detail : gs_error_message(item->error));
        if (with_changes) {
            write_event(&decoded, bytes, &head, item->event, out);
        }
        gs_json_end_object(out);
    }
    gs_arena_close(&decoded.arena);
    gs_json_end_array(out);
    gs_json_end_object(out);
}

static bool is_shown(const struct gs_core *core, const struct gs_origin_state *origin) {
    return origin->forked || gs_decision_find(core, &origin->origin) != NULL;
}

static int answer_all(const struct gs_core *core, struct gs_command *command) {
    struct gs_buffer *out = &command->json;
    gs_json_object(out, NULL);
    gs_json_array(out, "items");
    for (uint32_t i = 0; i < core->origins.count; i++) {
        if (is_shown(core, core->origins.list[i])) {
            write_fork(core, &core->origins.list[i]->origin, out);
        }
    }
    for (uint32_t i = 0; i < core->decisions.count; i++) {
        if (gs_registry_find(core, &core->decisions.list[i].origin) == NULL) {
            write_fork(core, &core->decisions.list[i].origin, out);
        }
    }
    gs_json_end_array(out);
    write_imports(core, command->request.forks.with_changes, out);
    gs_json_end_object(out);
    return out->failed;
}

static int make_choice(const struct gs_core *core, const struct gs_origin_state *origin, struct gs_command *command) {
    struct gs_message message;
    struct gs_batch_head heads[2];
    struct gs_fork_choice *choice = gs_arena_alloc(&command->arena, sizeof *choice);
    if (choice == NULL) {
        return GS_ENOMEM;
    }
    *choice = (struct gs_fork_choice){.decided = gs_decision_find(core, &origin->origin) != NULL};
    if (gs_forks_read_proof(origin, &message, heads)) {
        for (int i = 0; i < 2; i++) {
            choice->branches[i] = heads[i].hash;
            choice->here[i] = is_here(core, origin, &heads[i]);
        }
        int ours = choice->here[1] ? 1 : 0; /* once it is located, both begin at the point */
        choice->located = origin->located;
        choice->alone = choice->here[ours] && gs_fork_has_one_history(core, origin);
        choice->seq = heads[ours].first_seq - 1;
        choice->point = heads[ours].prev_hash;
        gs_message_close(&message);
    }
    memcpy(choice->other_holder, origin->other_holder, sizeof choice->other_holder);
    const struct gs_trust_entry *self = gs_trust_find_key(core->config.trust, &core->config.keys.public_key);
    memcpy(choice->region, self != NULL ? self->region : "", self != NULL ? sizeof choice->region : 1);
    char importer[GS_REGION_NAME_MAX + 1] = "";
    if (command->request.forks.importer.length > 0 && command->request.forks.importer.length < sizeof importer) {
        memcpy(importer, command->request.forks.importer.bytes, command->request.forks.importer.length);
    }
    choice->importer_known = gs_trust_find_region(core->config.trust, importer) != NULL;
    command->result.forks.choice = choice;
    return 0;
}

static int answer_one(const struct gs_core *core, struct gs_command *command) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        char id[2 * GS_ORIGIN_SIZE + 1];
        sodium_bin2hex(id, sizeof id, origin->origin.bytes, GS_ORIGIN_SIZE);
        if (is_shown(core, origin) &&
            gs_slice_compare(command->request.forks.id, gs_slice_make(id, sizeof id - 1)) == 0) {
            write_fork(core, &origin->origin, &command->json);
            return command->json.failed != 0 ? command->json.failed : make_choice(core, origin, command);
        }
    }
    return GS_ENOTFOUND;
}

int gs_forks_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_FORKS);
    command->error = command->request.forks.id.length > 0 ? answer_one(core, command) : answer_all(core, command);
    return gs_update_answer(update, command);
}
