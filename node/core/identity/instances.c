/* Runs of processes. A run that meets a peer states its name; statements go round once. Two runs that live at once with
 * one key learn of each other that way: the earlier one answers with a statement that names the later one, which could
 * not have been made before that one began; the later one stops on reading it. A peer that makes things up can stop
 * nobody: the statement is signed with our own key and names our own run.
 *
 * The clocks of the two may differ: "earlier" is by the clock and then by name, the same for both, so one of them stops
 * and not the other.
 *
 * With a database server, the later process may be the legitimate successor of the earlier one, which was paused or
 * cut off. A process therefore responds only after the store has accepted a commit that it sealed after the rival's
 * statement arrived. A successor raises the store's epoch before it creates its statement, so that commit fails if the
 * rival is a successor. A lease that merely looks valid by the local clock would not be sufficient. */
#include "node/core/identity/instances.h"
#include "node/base/rng.h"
#include "node/core/exchange/update.h"
#include "node/core/identity/private.h"
#include "node/core/identity/start.h"
#include "node/core/receive/ack.h"
#include "node/core/replica.h"

enum {
    RIVAL_ALIVE_MS = PEER_SILENCE_MS, /* a run whose link was taken over counts as alive for this long */
    NEWS_PER_KEY_MS = 250,            /* a key's statements go round at most this often */
    COUNTER_MS = 500                  /* a rival is answered at most this often */
};

void gs_instances_open(struct gs_core *core) {
    struct gs_statement *statement = &core->instances->statement;
    *statement = (struct gs_statement){.key = core->config.keys.public_key, .started_ms = core->config.now_ms};
    gs_rng_bytes(&core->rng, statement->instance.bytes, GS_INSTANCE_SIZE);
    gs_statement_sign(statement, &core->config.cluster, &core->config.keys);
}

static void send_statement(const struct gs_statement *statement, gs_peer peer, struct gs_update *update) {
    struct gs_buffer message = {0};
    gs_message_write_statement(statement, &message);
    gs_update_send(update, peer, &message);
}

void gs_instances_tell(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update) {
    send_statement(&core->instances->statement, peer->id, update);
}

static struct gs_instance_seen *find(struct gs_core *core, const struct gs_statement *statement) {
    for (uint32_t i = 0; i < core->instances->count; i++) {
        struct gs_instance_seen *seen = &core->instances->seen[i];
        if (gs_key_equal(&seen->statement.key, &statement->key) &&
            gs_instance_equal(&seen->statement.instance, &statement->instance)) {
            return seen;
        }
    }
    return NULL;
}

/* Room for another run: the last free place, or the run without a link that has been silent for longest. */
static struct gs_instance_seen *make_room(struct gs_core *core) {
    if (core->instances->count < INSTANCES_MAX) {
        return &core->instances->seen[core->instances->count++];
    }
    struct gs_instance_seen *oldest = NULL;
    for (uint32_t i = 0; i < INSTANCES_MAX; i++) {
        struct gs_instance_seen *seen = &core->instances->seen[i];
        if (seen->link == 0 && (oldest == NULL || seen->news_mono_ms < oldest->news_mono_ms)) {
            oldest = seen;
        }
    }
    return oldest; /* there are fewer links than places */
}

static bool told_lately(const struct gs_core *core, const gs_public_key *key) {
    for (uint32_t i = 0; i < core->instances->count; i++) {
        const struct gs_instance_seen *seen = &core->instances->seen[i];
        if (gs_key_equal(&seen->statement.key, key) && seen->news_mono_ms != 0 &&
            core->mono_ms - seen->news_mono_ms < NEWS_PER_KEY_MS) {
            return true;
        }
    }
    return false;
}

/* News goes to everybody but who brought it; in a large mesh to some of them, who do the same: n nodes that each told
 * all would say a thing n² times. */
static void pass_on(struct gs_core *core, const struct gs_statement *statement, gs_peer source,
                    struct gs_update *update) {
    uint32_t step = core->peers.count / TELL_PEERS_MAX > 0 ? core->peers.count / TELL_PEERS_MAX : 1;
    uint32_t first = step > 1 ? (uint32_t)gs_rng_below(&core->rng, step) : 0;
    for (uint32_t i = first; i < core->peers.count; i += step) {
        if (core->peers.list[i].id != source) {
            send_statement(statement, core->peers.list[i].id, update);
        }
    }
}

static void counter_rival(struct gs_core *core, const gs_instance *rival, struct gs_update *update) {
    struct gs_statement counter = core->instances->statement;
    core->instances->counter_mono_ms = core->mono_ms;
    counter.rival = *rival;
    gs_statement_sign(&counter, &core->config.cluster, &core->config.keys);
    pass_on(core, &counter, 0, update);
}

/* An idle region makes the commit with an acknowledgment. */
static void await_commit(struct gs_core *core, const gs_instance *rival) {
    if (core->instances->rival_commit != 0) {
        return;
    }
    core->instances->rival = *rival;
    core->instances->rival_commit = core->log.open.number;
    if (!core->mode.retired) {
        gs_ack_schedule(core, 0);
    }
}

void gs_instances_stored(struct gs_core *core, struct gs_update *update) {
    if (core->instances->rival_commit == 0 || core->log.stored_group < core->instances->rival_commit) {
        return;
    }
    core->instances->rival_commit = 0;
    counter_rival(core, &core->instances->rival, update);
}

/* A statement with our own key that is not ours: somebody else runs with it, or we did, before. */
static void meet_rival(struct gs_core *core, const struct gs_statement *statement, struct gs_update *update) {
    const struct gs_statement *ours = &core->instances->statement;
    if (gs_instance_equal(&statement->instance, &ours->instance)) {
        return;
    }
    bool earlier = gs_statement_compare(statement, ours) < 0;
    if (earlier && gs_instance_equal(&statement->rival, &ours->instance)) {
        struct gs_buffer proof = {0};
        gs_message_write_statement(statement, &proof);
        core->mode.halted = true;
        gs_update_note(update, GS_NOTE_RIVAL, &proof);
        return;
    }
    bool lately =
        core->instances->counter_mono_ms != 0 && core->mono_ms - core->instances->counter_mono_ms < COUNTER_MS;
    if (earlier || lately) {
        return;
    }
    if (core->config.has_standbys || core->config.has_server) {
        await_commit(core, &statement->instance);
        return;
    }
    counter_rival(core, &statement->instance, update);
}

/* What is known of other runs of a key goes to the run that has just linked. */
static void tell_of_rivals(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_statement *statement,
                           struct gs_update *update) {
    for (uint32_t i = 0; i < core->instances->count; i++) {
        const struct gs_statement *other = &core->instances->seen[i].statement;
        if (gs_key_equal(&other->key, &statement->key) && !gs_instance_equal(&other->instance, &statement->instance)) {
            send_statement(other, peer->id, update);
        }
    }
}

/* Remembers a statement; `*ret_news` if it says something new. NULL if it is not to be kept. */
static struct gs_instance_seen *remember(struct gs_core *core, const struct gs_statement *statement, bool from_itself,
                                         bool *ret_news) {
    static const gs_instance nobody;
    struct gs_instance_seen *seen = find(core, statement);
    bool names = !gs_instance_equal(&statement->rival, &nobody);
    *ret_news = seen == NULL || (names && !gs_instance_equal(&statement->rival, &seen->statement.rival));
    if (!*ret_news) {
        return seen;
    }
    if (!from_itself && told_lately(core, &statement->key)) {
        *ret_news = false;
        return seen;
    }
    if (seen == NULL) {
        seen = make_room(core);
        if (seen == NULL) {
            return NULL;
        }
        *seen = (struct gs_instance_seen){.statement = *statement};
    }
    seen->statement = *statement;
    seen->news_mono_ms = core->mono_ms;
    return seen;
}

/* It has come before, byte for byte, and was verified then: in a mesh it comes once a link. */
static bool heard_before(struct gs_core *core, const struct gs_statement *statement) {
    const struct gs_instance_seen *seen = find(core, statement);
    return seen != NULL && gs_statement_equal(&seen->statement, statement);
}

void gs_instances_statement(struct gs_core *core, struct gs_peer_state *peer, const struct gs_statement *statement,
                            struct gs_update *update) {
    const struct gs_trust_entry *trusted = gs_trust_find_key(core->config.trust, &statement->key);
    if (trusted == NULL || trusted->revoked) {
        return; /* our trust file and the peer's may differ for a while */
    }
    if (!heard_before(core, statement) && gs_statement_verify(statement, &core->config.cluster) != 0) {
        core->stats.batches_refused++;
        gs_update_drop(update, peer->id);
        return;
    }
    if (gs_key_equal(&statement->key, &core->config.keys.public_key)) {
        meet_rival(core, statement, update);
        return;
    }
    static const gs_instance nobody;
    bool from_itself = gs_key_equal(&statement->key, &peer->key) && gs_instance_equal(&statement->rival, &nobody);
    bool news = false;
    struct gs_instance_seen *seen = remember(core, statement, from_itself, &news);
    if (news) {
        pass_on(core, statement, peer->id, update);
    }
    if (from_itself) {
        if (seen != NULL) {
            seen->link = peer->id;
            seen->replaced_mono_ms = 0;
        }
        tell_of_rivals(core, peer, statement, update);
        gs_start_answer(core, peer, &statement->instance, update);
    }
}

void gs_instances_link_down(struct gs_core *core, gs_peer link, bool replaced) {
    for (uint32_t i = 0; i < core->instances->count; i++) {
        if (core->instances->seen[i].link == link) {
            core->instances->seen[i].link = 0;
            core->instances->seen[i].replaced_mono_ms = replaced ? core->mono_ms : 0;
        }
    }
}

bool gs_instances_rival_alive(const struct gs_core *core, const gs_public_key *key, const gs_instance *asker) {
    for (uint32_t i = 0; i < core->instances->count; i++) {
        const struct gs_instance_seen *seen = &core->instances->seen[i];
        bool other = gs_key_equal(&seen->statement.key, key) && !gs_instance_equal(&seen->statement.instance, asker);
        bool replaced = seen->replaced_mono_ms != 0 && core->mono_ms - seen->replaced_mono_ms < RIVAL_ALIVE_MS;
        if (other && (seen->link != 0 || replaced)) {
            return true;
        }
    }
    return false;
}
