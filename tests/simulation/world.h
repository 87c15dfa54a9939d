/* A whole cluster in one process, in virtual time.
 *
 * The replica cores are the product's own; everything around them is simulated: a network with delay, loss,
 * duplication, reordering and partitions (harsher than TCP: any message may vanish), disks that lose what was not
 * synced at a crash, clocks that differ and step, clients that retry. One seed decides everything, the fault rates
 * included (swarm testing), and repeats a run to the byte.
 *
 * Phases: *safety* (faults for `chaos_ms`, clients write all the while), then *liveness*: everything heals, and all
 * nodes must agree within `settle_ms`. Checkers run all the time (checks.h). */
#ifndef GS_TESTS_SIMULATION_WORLD_H
#define GS_TESTS_SIMULATION_WORLD_H

#include "node/core/closing/failure.h"
#include "node/core/core.h"
#include "node/store/log/base.h"
#include "tests/simulation/tally.h"

enum {
    SIM_NODES_MAX = 64,
    /* and a Byzantine peer behind them */ SIM_CALLS_MAX = 512,
    SIM_AGGREGATES = 4,
    SIM_ITEMS_MAX = 4,  /* writes in one call */
    SIM_GIFTS = 6,      /* names under which an increment of an aggregate counts once, … */
    SIM_GIFT = 1000000, /* … and by how much */
    SIM_GRANT = 9,      /* the same of a bounded counter */
    SIM_STRANGE_MAX = 256,
    SIM_SUSPENSION_NODES = 5,
    SIM_NOTES_MAX = 64
};

/* Everybody knows everybody; each node the one before it; all know the first. */
enum sim_seeds { SIM_SEEDS_ALL, SIM_SEEDS_CHAIN, SIM_SEEDS_STAR };

struct sim_rng {
    uint64_t state;
};

uint64_t sim_random(struct sim_rng *rng);
uint64_t sim_below(struct sim_rng *rng, uint64_t bound);
/* True with a probability of `percent` / 100. */
bool sim_chance(struct sim_rng *rng, uint32_t percent);

/* What the seed has drawn. */
struct sim_plan {
    uint64_t seed;
    uint32_t nodes;
    uint32_t calls;        /* that clients make */
    uint32_t loss_percent; /* of messages */
    uint32_t dup_percent;
    uint32_t delay_ms_max;
    uint32_t disk_ms_max;
    uint32_t fault_every_ms; /* mean time between faults, 0: none */
    bool crashes, partitions, one_way, failed_commits, wiped_disks, restored_disks, lying_disks, clock_steps;
    uint32_t options;               /* the set of options that were added to the plan: options.h */
    bool is_staged;                 /* the last node is isolated from the start (launches.c) */
    bool is_newest;                 /* nodes have the newest version, unless the run is `mixed` */
    bool dials, has_closed_address; /* see dials.h */
    bool catches_up;                /* see catch_up.h */
    bool queues;                    /* calls wait in a queue at their node, which offers them to one step */
    bool pauses, bridges, slow_links, clock_drift, byzantine;
    uint32_t seeds;        /* who knows whose address at first; see enum sim_seeds */
    bool patient;          /* the safety phase lasts long enough for somebody to be taken for dead */
    bool leaves;           /* nodes leave and come back */
    bool retires;          /* the last node is retired for good, whatever it does meanwhile */
    bool found_disks;      /* a disk that was lost may come back, whatever has become of its region meanwhile */
    bool rights;           /* clients make, spend and give rights of bounded counters */
    bool kill_points;      /* nodes die at named places of their work, and not only between two steps */
    uint64_t retention_ms; /* logs forget what is older; 0: nothing */
    bool asides; /* nodes that are left behind put their logs aside by themselves (node/core/snapshot/left_behind.c) */
    bool forks;  /* a member signs two histories, and an operator decides: forker.h */
    bool wrong_clocks;       /* one region's clock is wrong at times: clocks.c */
    bool rules;              /* clients give their type schemas: rules.c */
    bool cold;               /* nodes have no memory for all of their state: cold.c */
    bool redo;               /* checkpoints lack many changes, which starts postpone */
    bool volatiles;          /* any node writes volatile aggregates: volatiles.c */
    bool homes;              /* any node writes aggregates that have one home each: homes.c */
    bool verdicts;           /* all nodes write aggregates with tight rules, and run the judge: verdicts.h */
    bool grants;             /* players receive and spend grants in any region: grants.h */
    bool gains_homes;        /* … and their type is switched to homes halfway */
    bool clones, images;     /* a copy of a region runs beside it; of its whole machine: clones.c */
    bool standbys;           /* most regions have standbys that take over: standbys.h */
    bool drains;             /* an operator drains and recalls regions: drains.h */
    bool chains;             /* an operator performs a sequence of procedures, in place of random faults: chain.h */
    bool suspensions;        /* regions fail, are suspended and return, in place of random faults: suspensions.h */
    bool mixed;              /* some nodes are of an older version at first: forms.c */
    bool stored_in;          /* half of the calls ask for `Stored-In`: stored_in.c */
    bool tells;              /* what happens is printed: story.c */
    bool has_default_delays; /* closings and acknowledgments take as long as with the program's default settings */
    struct gs_shard shard;   /* of a successor (splits.h); otherwise zeroed */
    uint32_t suspend_after_ms[SIM_SUSPENSION_NODES]; /* the setting of each node */
    uint32_t fence_after_ms;                         /* the setting of all nodes */
    uint64_t chaos_ms;
    uint64_t settle_ms;
    const struct gs_script_calls *scripts; /* NULL: the nodes run no checks or actions */
};

/* One record on a disk. */
struct sim_record {
    uint8_t *bytes; /* owned */
    size_t length;
    struct gs_head head; /* of the batch in it */
    uint64_t first_seq;
    bool gone; /* removed: only checks may still look at it */
};

enum { SIM_KEEPS_MAX = 4096 };

struct sim_disk {
    struct gs_keep **keeps; /* that were written, oldest first; owned */
    uint32_t keep_count;
    uint32_t safe_keeps;        /* of these, that a crash does not take: they were synced with a truncation */
    struct gs_base base;        /* where the log begins */
    struct sim_record *records; /* durable, in log order; owned */
    uint32_t count, capacity;
    struct gs_core_note notes[SIM_NOTES_MAX]; /* owned; an empty name: free */
};

struct sim_replaced;

struct sim_node {
    uint32_t index;
    struct gs_key_pair keys;
    const struct gs_trust *trust; /* the trust file that it has loaded; borrowed. NULL: the world's */
    bool cannot_rewind;           /* its store fails to return to an earlier checkpoint (rewinds.h) */
    bool is_out;                  /* in a chain: it has not joined yet, or is retired */
    struct gs_core *core;         /* NULL while it is down */
    uint64_t epoch;               /* rises with every crash: what was under way for an earlier one is void */
    struct sim_disk disk;
    struct sim_catch_up {
        bool is_due; /* the node has not been ready since its start */
        uint64_t start_ms;
        bool has_reported[2 * GS_CORE_PEERS_MAX]; /* by position in the trust file */
        uint64_t refused;   /* the set of nodes that were down at some step, and have not connected since the start */
        uint64_t undialed;  /* the same for nodes whose address it lacked at some step */
        uint64_t connected; /* the set of nodes that have connected since the start */
        struct gs_vector reported; /* owned */
    } catch_up;
    struct sim_disk backup;       /* a copy of the disk at some time before */
    struct sim_disk lost;         /* a disk that may be found; empty: none */
    struct gs_vector held;        /* losses.h: the most that the disk has held since its last loss; owned */
    uint32_t replaced;            /* times that an operator replaced the disk */
    bool is_found;                /* it has not started since its lost disk came back */
    uint64_t behind_ms;           /* since when it has been behind others' logs; 0: it is not */
    bool wants_snapshot;          /* its core has one to install, whose giver has lost it meanwhile: sim_reseed */
    bool backup_due;              /* the next fault of this kind puts it back */
    uint64_t unaware;             /* a set of nodes that were cut off when it was taken */
    struct gs_buffer requests;    /* requests.c: that its core holds no more */
    struct gs_buffer stage;       /* snapshot.c: the chunks of a snapshot that it has received */
    struct gs_buffer removed;     /* verify.c: the erased aggregates whose values its store has removed */
    struct gs_buffer pending;     /* the commit on its way to the disk */
    struct gs_keep *pending_keep; /* on its way, too; owned */
    uint32_t pending_count;
    struct gs_truncation *pending_truncation; /* owned */
    uint64_t unread;                          /* retention keeps the records from here on (payouts.h), unless it is 0 */
    uint64_t truncation_members;              /* a set of nodes, when it was asked for */
    int64_t clock_offset_ms;
    bool upgraded;     /* forms.c */
    bool has_numbered; /* witness.c: what its machine has noted, … */
    struct gs_numbered numbered;
    struct gs_last_write last_write; /* … what its data directory has, with the option `database`, … */
    bool lost_has_numbered;          /* … that machine whose disk was lost, … */
    struct gs_numbered lost_numbered;
    struct gs_store_witness witness;       /* standbys.h: the witness in its database */
    uint64_t reconnects_ms;                /* the process renews the witness from then on, or with its next commit */
    struct sim_replaced *replaced_process; /* owned; NULL: none is running */
    bool is_replaced_obsolete;             /* the disk has been exchanged since that process was replaced */
    uint8_t lost_machine;
    uint8_t machine;                  /* … and which one it runs on */
    bool goes_on;                     /* its process died, and nothing else: it must go on … */
    gs_origin life;                   /* … with this life */
    uint64_t clock_set_ms;            /* when it was last set wrong, or right again */
    uint64_t asked_ms;                /* since when it can ask two others what time it is; 0: it cannot */
    int64_t drift_ppm;                /* its clock gains this much */
    uint64_t paused_until_ms;         /* it does nothing until then; its links stay */
    uint32_t slow_disk_ms;            /* every commit takes so much longer */
    bool is_store_away;               /* no commit completes */
    struct gs_failure failure;        /* passes from a reloaded core to the next one */
    bool knows[SIM_NODES_MAX + 1];    /* whose addresses it dials */
    uint64_t timer_ms;                /* when the core wants to be called */
    uint64_t shown[SIM_AGGREGATES];   /* the greatest version that any answer or published view has shown */
    uint64_t durable[SIM_AGGREGATES]; /* the version of each that the disk amounts to */
    /* What request threads would answer with, by themselves: the version of the published view. */
    struct {
        bool present;
        uint64_t version;
    } cached[SIM_AGGREGATES];

    uint64_t lobby_member, lobby_epoch; /* what volatiles.c saw here last, and in which epoch */
};

struct sim_link {
    bool up;
    bool is_crossing; /* one end has a link that the next one is about to replace: dials.h */
    uint64_t id;      /* the same on both sides; 0 before the first */
    uint32_t slow_ms; /* on top of the delay of all messages */
    bool cut[2];      /* messages from the lower (0) or the higher (1) node vanish */
};

/* One write of a call (items.h). */
struct sim_item {
    bool accepted;
    int error;                 /* of a refused item; 0 if it was refused only because its batch is atomic */
    bool stored;               /* the call's node has an event of it on disk */
    uint32_t repeats;          /* times that the call's node came to lack that event before the client had an answer */
    bool lacks_rejection;      /* it was rejected in a batch that its node then lost, so it may be decided again */
    const char *lost;          /* why it need not be in the final log, or NULL */
    uint32_t in_log;           /* its events in the final log */
    uint32_t causes;           /* refusals.c: the causes for a refusal that were seen */
    const char *cause_unknown; /* refusals.c: why a cause may have been missed, or NULL */
    uint32_t stored_in;        /* stored_in.c: the number of regions that the answer promised for the event below */
    gs_origin origin;
    uint64_t seq;
    bool falsely_claimed; /* one of these regions was a member that lies */
};

/* One thing that a client wants, until it knows that it is done. */
struct sim_call {
    uint32_t number;
    uint32_t node;
    bool active; /* a command is with the core */
    bool acked;
    bool queued;     /* it waits in its node's queue (sim_plan.queues) */
    bool moved;      /* its region was retired */
    bool leads_back; /* a rollback */
    uint64_t epoch;
    uint64_t attempts;          /* that have begun; the `epoch` of its current SIM_CLIENT event */
    struct gs_command *command; /* owned while active */
    uint32_t writes;            /* 0: a read */
    struct sim_item items[SIM_ITEMS_MAX];
};

enum sim_event_type {
    SIM_DELIVER,
    SIM_PEER_DOWN,
    SIM_DISK_DONE,
    SIM_KEPT,
    SIM_REMEMBERED,
    SIM_TRUNCATED,
    SIM_LOG_READ,
    SIM_REBUILD,
    SIM_LOADED,
    SIM_TIMER,
    SIM_CLIENT,
    SIM_FAULT,
    SIM_RESTART,
    SIM_RELINK,
    SIM_RETIRE,
    SIM_BYZANTINE,
    SIM_FORKER,
    SIM_VOLATILE,
    SIM_HOMES,
    SIM_CLONE,
    SIM_VERDICTS,
    SIM_GRANTS,
    SIM_STANDBY,
    SIM_REPLACED,
    SIM_DRAIN
};

struct sim_event {
    uint64_t at_ms;
    uint64_t order; /* of creation: ties are broken the same way every time */
    enum sim_event_type type;
    uint32_t node;
    uint64_t epoch;
    uint64_t number;         /* link id, commit, call */
    struct gs_buffer bytes;  /* owned */
    struct gs_vector vector; /* owned */
    bool failed;
    bool precedes_erasure; /* of a rebuild */
};

struct sim_decisions {
    uint32_t importers;         /* that decisions have named: a set */
    bool decided;               /* and stored, as far as anybody was told */
    struct gs_command *command; /* the decision under way; owned while nobody has answered */
    uint32_t decider;
};

struct sim_loss;
struct sim_byzantine;
struct sim_chain;
struct sim_grants;
struct sim_homes;
struct sim_play;
struct sim_suspensions;
struct sim_verdicts;
struct sim_forker;

enum sim_kill_point {
    SIM_APPEND_BEFORE,
    SIM_APPEND_AFTER,
    SIM_APPLY_BEFORE, /* a batch of a peer is applied in memory, and nothing of it is on its way to the disk */
    SIM_APPLY_AFTER,
    SIM_ACK_BEFORE,
    SIM_ACK_BETWEEN, /* some clients have their answers, others do not */
    SIM_ACK_AFTER,
    SIM_KEEP_BEFORE,
    SIM_KEEP_AFTER,
    SIM_TRUNCATE_BEFORE,
    SIM_TRUNCATE_AFTER, /* records are gone, and the core has not heard of it */
    SIM_KILL_POINTS
};
extern const char *const sim_kill_point_names[SIM_KILL_POINTS];

struct sim_world {
    struct sim_plan plan;
    struct sim_rng rng;
    uint64_t now_ms;
    uint64_t orders;
    uint64_t links_made;
    bool healed;
    struct gs_trust trust;
    uint32_t added; /* the nodes by which a chain has increased plan.nodes */
    gs_cluster cluster;
    struct sim_node nodes[SIM_NODES_MAX + 1];
    struct sim_link links[SIM_NODES_MAX + 1][SIM_NODES_MAX + 1]; /* [lower][higher] */
    struct sim_byzantine *byzantine;                             /* owned; NULL: none */
    struct sim_forker *forker;                                   /* owned; NULL: none */
    struct sim_decisions decisions;
    uint32_t copy;          /* clones.c: the node that is, or was, one; 0: none */
    gs_origin image_life;   /* the incarnation that an image and its original both continue */
    bool original_gave_way; /* it has taken the copy for the earlier of the two, and has stopped */
    struct sim_call calls[SIM_CALLS_MAX];
    uint32_t call_count;
    struct sim_event *events; /* a heap; owned */
    uint32_t event_count, event_capacity;
    struct sim_identity *identities; /* checks.c: (origin, first_seq) → hash, over the whole history */
    uint32_t identity_count, identity_capacity;
    struct sim_loss *losses; /* losses.h; owned */
    uint32_t loss_count, loss_capacity;
    uint32_t disk_changes;         /* times that a fault or an operator took a disk away or put it back */
    bool wiped;                    /* an operator has wiped a node: apart.c */
    gs_origin stale_life;          /* the incarnation on the disk that was found last, or that ran beside a copy */
    bool retiring;                 /* the last node's retirement is asked for, */
    bool retired;                  /* … and decided */
    struct gs_command *retirement; /* owned while it is with a core, */
    uint32_t retirement_node;      /* … this node's */
    bool flipped;                  /* verify.c: memory of a node has been changed */
    struct gs_retention retention;
    uint64_t removed;        /* records, of all nodes */
    uint64_t cleaned;        /* times that bookkeeping of an aggregate went out of a node's memory */
    uint32_t reseeded;       /* nodes that were made anew from another one's disk */
    uint32_t installed;      /* snapshots */
    uint64_t messages;       /* that cores have sent */
    uint64_t sent_bytes;     /* of these messages */
    uint64_t loads;          /* of states that were not in memory */
    uint32_t rewound;        /* cuts that returned to a rewind point */
    uint32_t rebuilt_states; /* by those cuts */
    uint32_t aside;          /* logs that were put aside */
    uint64_t kills[SIM_KILL_POINTS];
    struct gs_command *asked; /* verify.c: the command that is being answered, if it is its own */
    uint64_t steady_ms[SIM_NODES_MAX][SIM_NODES_MAX]; /* members.c: since when one can hear of the other, */
    bool direct[SIM_NODES_MAX][SIM_NODES_MAX];        /* … and whether on their link */
    uint64_t trace;                                   /* running hash of everything that happened */
    uint64_t steps;
    uint64_t takeovers;                 /* by standbys */
    uint64_t drains;                    /* that have begun */
    uint64_t restarts;                  /* after which a life went on */
    uint64_t ahead;                     /* batches that were signed far ahead of their time, … */
    gs_origin strange[SIM_STRANGE_MAX]; /* … and whose they were, or of whom the clock was wrong then */
    uint32_t strange_count;
    uint64_t cuts;             /* logs that were cut after a decision */
    struct gs_vector launched; /* the origins of the nodes that have agreed on their members */
    uint64_t latecomers;       /* a bit for each node that was left out of such an agreement */
    bool has_lost_disk;
    bool is_abandoned;                          /* an expected failure has ended the run, which counts as passed */
    uint64_t found;                             /* disks that were lost and came back */
    uint64_t volatiles;                         /* writes of volatile aggregates */
    struct sim_volatile_write *volatile_writes; /* owned: those without a response; a list */
    struct sim_homes *homes;                    /* owned; NULL: nobody has written any */
    struct sim_grants *grants;                  /* owned; NULL: not such a world */
    struct sim_chain *chain;                    /* owned; NULL: not such a world */
    struct sim_suspensions *suspensions;        /* owned; NULL: not such a world */
    struct sim_play *play;                      /* … and its players; owned */
    struct sim_verdicts *verdicts;              /* owned; NULL: not such a world */
    uint64_t home_writes, home_moves;           /* at the end */
    uint64_t home_looks;                        /* … reads and failed guards that were judged */
    uint64_t imported;                          /* batches that were to be written again after one */
    struct gs_aggregate *kept[SIM_AGGREGATES];  /* once.c: how some node showed them; owned */
    struct sim_tally tally;
    bool failed;
    char failure[4096];
};

/* Draws a plan from a seed. If `nodes` is 0, the seed also decides the number of nodes. */
void sim_plan_draw(uint64_t seed, uint32_t nodes, struct sim_plan *ret_plan);
/* Makes a world and starts its nodes; sim_run lets time pass in it. */
void sim_world_open(struct sim_world *world, const struct sim_plan *plan);
/* The same, at the time `now_ms`, but the caller fills the disks and starts the nodes. */
void sim_world_open_stopped(struct sim_world *world, const struct sim_plan *plan, uint64_t now_ms);
void sim_run(struct sim_world *world, uint64_t for_ms);
/* Runs one world from beginning to end. True if every check held; else `failure` says what did not. */
bool sim_world_run(struct sim_world *world, const struct sim_plan *plan);
void sim_world_close(struct sim_world *world);

/* True if there is a member behind the honest ones. */
static inline bool sim_has_guest(const struct sim_world *world) {
    return world->byzantine != NULL || world->forker != NULL;
}

/* True if nodes may have states that are only on disk. */
static inline bool sim_loads_states(const struct sim_world *world) {
    return world->plan.cold || world->plan.redo;
}

/* Counts a case of a check, and returns true if it is to be judged: see sim_tally_case. */
static inline bool sim_judges(struct sim_world *world, enum sim_check check, const char *exemption) {
    return sim_tally_case(&world->tally, check, exemption);
}

/* Counts a case that is judged. */
static inline void sim_judged(struct sim_world *world, enum sim_check check) {
    (void)sim_judges(world, check, NULL);
}

/* Notes the first failure; the run ends. */
void sim_fail(struct sim_world *world, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Mixes bytes into the trace. */
void sim_trace(struct sim_world *world, const void *bytes, size_t length);

/* story.c: a line of what the node does, if the plan tells. */
void sim_tell(const struct sim_world *world, uint32_t node, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void sim_tell_start(const struct sim_world *world, const struct sim_node *node);
void sim_tell_stored(const struct sim_world *world, const struct sim_node *node, const struct gs_batch_head *head);
void sim_tell_message(const struct sim_world *world, const struct sim_node *node, uint32_t from, struct gs_slice bytes);

/* Prints the origins of each node, if the environment has SIM_DUMP. */
void sim_print_vectors(const struct sim_world *world);
/* Goes on for a while. */
void sim_run_for(struct sim_world *world, uint64_t ms);

/* events.c: the heap. `event` is taken. */
void sim_schedule(struct sim_world *world, uint64_t delay_ms, struct sim_event event);
bool sim_next(struct sim_world *world, struct sim_event *ret_event);
void sim_event_close(struct sim_event *event);

/* keeps.c: states kept beside the log. */
void sim_keep_start(struct sim_world *world, struct sim_node *node, struct gs_keep *keep);
void sim_keep_done(struct sim_world *world, struct sim_node *node);
/* The node crashes: what was on its way is written, or not. */
void sim_keep_crash(struct sim_world *world, struct sim_node *node);
/* Restores what was kept into a new core, with or without the states; `ret_low`: where the replay begins. False:
 * nothing was. */
bool sim_keep_restore(struct sim_world *world, const struct sim_node *node, struct gs_core *core, uint64_t *ret_low,
                      bool states);
void sim_keep_clear(struct sim_disk *disk);
/* All but the first `count` are gone. */
void sim_keep_push(struct sim_world *world, struct sim_disk *disk, struct gs_keep *keep); /* takes `keep` */
void sim_keep_cut(struct sim_disk *disk, uint32_t count);
/* That a core made from what was kept equals one made from the whole log. */
void sim_keep_check(struct sim_world *world, const struct sim_node *node, const struct gs_core *kept,
                    const struct gs_core *whole);

/* A copy; NULL is not returned. */
struct gs_keep *sim_keep_copy(const struct gs_keep *keep);

/* requests.c */
bool sim_requests_are_few(const struct sim_world *world);
void sim_requests_configure(const struct sim_world *world, struct gs_core_config *config);
void sim_requests_keep(struct sim_node *node, const struct gs_buffer *entries);
/* A core that is being recovered may have handed out some. */
void sim_requests_recovered(struct sim_world *world, const struct sim_node *node, struct gs_core *core,
                            const struct gs_update *update);
void sim_requests_recall(const struct sim_node *node, struct gs_command *command);

/* truncation.c */
void sim_truncate_start(struct sim_world *world, struct sim_node *node, struct gs_truncation *truncation);
void sim_truncate_done(struct sim_world *world, struct sim_node *node);
/* The node crashes: what was under way is done, or not. */
void sim_truncate_crash(struct sim_world *world, struct sim_node *node);
/* Nodes that cannot catch up by the log begin anew with another one's disk. */
void sim_reseed(struct sim_world *world);

/* apart.c: where logs have grown apart for good, one side is kept, and the others begin anew. */
void sim_join_sides(struct sim_world *world);

/* operator.c */
enum sim_repair {
    SIM_REPAIR_RESEED,   /* the node lacked records that others had removed */
    SIM_REPAIR_SNAPSHOT, /* the simulator could not install a snapshot, because the sender's disk had changed */
    SIM_REPAIR_WIPE      /* logs had grown apart for good */
};
/* An operator has emptied the disk of a node that is down, or has copied another node's disk to it. */
void sim_operator_replaced_disk(struct sim_world *world, struct sim_node *node, enum sim_repair repair);
/* Counts the world for the checks "unaided" and "unwiped". At the end. */
void sim_operator_count_world(struct sim_world *world);

/* snapshot.c */
void sim_note_chunks(struct sim_node *node, const struct gs_update *update);
/* A core has one to install; taken. */
void sim_install(struct sim_world *world, struct sim_node *node, struct gs_core_install *wanted);
/* The disk of a node that is down becomes empty, but for its notes; nobody is forgiven for what was on it. */
void sim_set_aside(struct sim_world *world, struct sim_node *node);

/* disk.c */
void sim_disk_append(struct sim_disk *disk, const uint8_t *bytes, size_t length, const struct gs_batch_head *head);
/* Takes the note's bytes. */
void sim_disk_note(struct sim_world *world, struct sim_disk *disk, struct gs_core_note *note);
/* `to` is overwritten. */
void sim_disk_copy(struct sim_disk *to, const struct sim_disk *from);
/* The same, with all checkpoints, which sim_disk_copy omits if the log is complete. */
void sim_disk_copy_exactly(struct sim_disk *to, const struct sim_disk *from);
/* The last records are gone. */
void sim_disk_cut(struct sim_disk *disk, uint32_t records);
void sim_disk_clear(struct sim_disk *disk);
/* True if the disk has no record in common with the disk of any node. */
bool sim_disk_is_unrelated(const struct sim_world *world, const struct sim_disk *disk);
/* True if the disk has the batch that ends at this head. */
bool sim_disk_has(const struct sim_disk *disk, const struct gs_head *head);
/* Raises `heads` to the last record of each origin on the disk. */
void sim_disk_raise_heads(const struct sim_disk *disk, struct gs_vector *heads);
/* Calls `visit` for each event on the disk, in log order, including those of removed records. */
typedef void (*sim_event_fn)(void *context, const gs_origin *origin, const struct gs_event *event);
void sim_disk_visit(struct sim_world *world, const struct sim_disk *disk, sim_event_fn visit, void *context);

/* nodes.c */
/* The disk is another one now: what it amounts to. The node must be down. */
void sim_node_disk_changed(struct sim_node *node);
void sim_node_start(struct sim_world *world, struct sim_node *node);
/* A core that knows the notes of the node's disk, and nothing else. NULL: the world has failed. */
struct gs_core *sim_node_new_core(struct sim_world *world, const struct sim_node *node);
void sim_node_crash(struct sim_world *world, struct sim_node *node);
/* Frees all that it owns. */
void sim_node_close(struct sim_node *node);
/* Adds to world->cleaned what the core of a node that runs has cleaned up. */
void sim_count_cleaned(struct sim_world *world, const struct sim_node *node);
/* Tells its peers that it leaves, says goodbye, and is gone for a while. */
void sim_node_leave(struct sim_world *world, struct sim_node *node);
/* Returns the update's `queued_taken`. */
uint32_t sim_node_step(struct sim_world *world, struct sim_node *node, struct gs_core_event *event);
void sim_node_disk_done(struct sim_world *world, struct sim_node *node, const struct sim_event *event);
void sim_node_log_read(struct sim_world *world, struct sim_node *node, const struct sim_event *event);
/* What time it is, and what a node's clock says. */
uint64_t sim_wall_ms(const struct sim_world *world);
uint64_t sim_node_wall_ms(const struct sim_world *world, const struct sim_node *node);

/* clocks.c: in worlds with wrong clocks, one region's is set wrong, or right again. */
void sim_clock_fault(struct sim_world *world);
/* A batch of the node's own is on its disk: was it signed with a clock that the node could know to be wrong? */
void sim_clock_signed(struct sim_world *world, struct sim_node *node, const struct gs_batch_head *head);
/* Now and then: who can ask others what time it is? */
void sim_clock_look(struct sim_world *world);

/* witness.c */
void sim_witness_configure(const struct sim_world *world, const struct sim_node *node, struct gs_core_config *config);
/* The core was stepped: its machine notes what was numbered, before anything is stored or sent. */
void sim_witness_note(const struct sim_world *world, struct sim_node *node, bool commits);
/* The process dies; and its machine, too? */
void sim_witness_die(struct sim_world *world, struct sim_node *node, bool with_machine);
/* The node's disk goes on in another machine. */
void sim_witness_move(struct sim_node *node);
void sim_witness_look(struct sim_world *world);
/* Keeps the late region of a staged launch isolated, and checks `one-launch`. */
void sim_launch_look(struct sim_world *world);

/* forms.c */
void sim_forms_start(struct sim_world *world, struct sim_node *node);
void sim_forms_configure(const struct sim_world *world, const struct sim_node *node, struct gs_core_config *config);
/* Call after each step of `core`. A real link delivers the peer's levels first, but the simulated network may not. */
void sim_forms_greet(struct gs_core *core, const struct gs_core_event *event);
void sim_forms_heal(struct sim_world *world);
void sim_forms_look(struct sim_world *world);
/* True if every node may write every form that it reads. */
bool sim_forms_open(const struct sim_world *world);

/* kill_points.c: now and then true; then the node has crashed there. */
bool sim_dies_at(struct sim_world *world, struct sim_node *node, enum sim_kill_point point);

/* verify.c */
void sim_rebuild(struct sim_world *world, struct sim_node *node, const struct gs_core_rebuild *rebuild);
/* The disk keeps every value for the checks, but no rebuild gets those that the core has released for removal. */
void sim_note_removed(struct sim_node *node, const struct gs_update *update);
bool sim_is_removed(const struct sim_node *node, struct gs_slice name);

/* cold.c */
void sim_cold_configure(const struct sim_world *world, const struct sim_node *node, struct gs_core_config *config);
/* A core that was made: how much of its state may be in memory. */
void sim_cold_begin(struct sim_world *world, const struct sim_node *node);
/* From now on there is room for all of it, and all of it is there: for checks that step a core by themselves. */
void sim_cold_end(struct sim_world *world, struct sim_node *node);
/* What a start knows of a state with a redo list must be what it would know after replaying the whole log. */
void sim_cold_check_redo(struct sim_world *world, const struct sim_node *node, const struct gs_core *kept,
                         struct gs_core *whole);
void sim_cold_load(struct sim_world *world, const struct sim_node *node, const struct gs_core_load *load);
void sim_cold_loaded(struct sim_world *world, struct sim_node *node, const struct sim_event *event);
void sim_node_rebuilt(struct sim_world *world, struct sim_node *node, const struct sim_event *event);

/* network.c */
/* True if the node's trust file has the other node's present key, and has not revoked it. */
bool sim_trusts(const struct sim_world *world, uint32_t node, uint32_t other);
bool sim_all_linked(struct sim_world *world);
void sim_send(struct sim_world *world, struct sim_node *from, const struct gs_core_send *send);
/* The same, but it arrives at once, or not at all. */
void sim_send_now(struct sim_world *world, struct sim_node *from, const struct gs_core_send *send);
void sim_deliver(struct sim_world *world, const struct sim_event *event);
void sim_link_down(struct sim_world *world, uint32_t a, uint32_t b);
/* The same, for a link of `a` whose place another link with the key of `b` takes. */
void sim_link_displace(struct sim_world *world, uint32_t a, uint32_t b);
struct sim_link *sim_link_between(struct sim_world *world, uint32_t a, uint32_t b);
void sim_relink(struct sim_world *world);
/* The node at the other end of a link, NULL if that link is gone. */
struct sim_node *sim_link_other(struct sim_world *world, const struct sim_node *node, uint64_t id);

/* rules.c: a schema for the type that clients write, or none any more. */
struct gs_command *sim_draw_schema(struct sim_call *call, struct sim_rng *rng);
/* True if the schema in force at the core can refuse a change of this top-level field. */
bool sim_rules_constrain(const struct gs_core *core, struct gs_slice field);

/* volatiles.c */
void sim_volatile_act(struct sim_world *world);
/* True if the command was one of these. */
bool sim_volatile_answered(struct sim_world *world, const struct gs_command *command);
/* Now and then: nothing lives for too long. */
void sim_volatile_look(struct sim_world *world);
/* At the end: the same everywhere, then nothing. */
void sim_volatile_check(struct sim_world *world);
/* Frees the writes that were waiting when their node crashed. */
void sim_volatile_close(struct sim_world *world);

/* homes.c */
void sim_homes_act(struct sim_world *world);
/* True if the command was one of these. */
bool sim_homes_answered(struct sim_world *world, struct gs_command *command);
void sim_homes_crashed(struct sim_world *world, const struct sim_node *node);
/* The node's disk has lost something. */
void sim_homes_forgive(struct sim_world *world, const struct sim_node *node);
/* Before the backup takes a disk's place. */
void sim_homes_restored(struct sim_world *world, const struct sim_disk *backup);
/* At the end: no call is refused, and all that were ever made fit the model. */
void sim_homes_check(struct sim_world *world);
void sim_homes_close(struct sim_world *world);

/* clients.c */
/* Fills a write with what leads one aggregate's counters back, as the node shows it now. */
void sim_once_lead_back(struct sim_world *world, const struct sim_node *node, struct gs_command *command);
/* Makes a write of one `once` increment give the same name to /reward, whose names rollbacks restore. */
void sim_once_add_reward(struct gs_command *command);
/* Moves the name of that write's first increment to the whole change, where it is another name with the same text. */
void sim_once_name_change(struct gs_command *command);
void sim_once_close(struct sim_world *world);

void sim_client_act(struct sim_world *world, uint32_t number, uint64_t attempts);
void sim_client_answered(struct sim_world *world, struct sim_node *node, struct gs_command *command);
void sim_client_crashed(struct sim_world *world, const struct sim_node *node);
/* A view is published, or taken back. */
void sim_client_published(struct sim_world *world, struct sim_node *node, const struct gs_core_publish *publish);
/* Repeats every acknowledged write at a node that did not take it: it must be recognised there. At the end. */
void sim_client_repeat_elsewhere(struct sim_world *world);

/* closings.c: the last node's retirement is asked of another one, until it is decided; true if the command was that. */
void sim_retire(struct sim_world *world);
/* An operator asks the node to retire the region of the last one. */
void sim_order_retirement(struct sim_world *world, struct sim_node *node);
bool sim_retire_answered(struct sim_world *world, const struct gs_command *command);
/* True for a node that does not count any more, or may not. */
bool sim_is_out(const struct sim_world *world, uint32_t node);
/* Returns the first node that is not out, searching from `from` and wrapping around. */
uint32_t sim_next_member(const struct sim_world *world, uint32_t from);

/* decisions.c */
/* In the arena; the buffer is closed. */
struct gs_slice sim_copy_text(struct gs_arena *arena, const char *text);
struct gs_slice sim_copy_value(struct gs_arena *arena, struct gs_buffer *buffer);
/* One try: about this origin, or about one that some node takes for forked. */
void sim_decide(struct sim_world *world, const gs_origin *origin);
void sim_decide_any(struct sim_world *world);
void sim_decision_answered(struct sim_world *world, struct gs_command *command);
void sim_decision_crashed(struct sim_world *world, const struct sim_node *node);
/* True if nothing of a fork is left to be done at any node. */
bool sim_forks_done(const struct sim_world *world);
/* Carries out what a core asks of its store. */
void sim_node_cut(struct sim_world *world, struct sim_node *node, const struct gs_cut *cut);

/* clones.c */
void sim_clone_act(struct sim_world *world);
void sim_clone_heal(struct sim_world *world);
/* True for the original and for its copy, once there is one. */
bool sim_is_cloned(const struct sim_world *world, uint32_t node);
/* The node whose name and address it has: itself, unless it is a copy. */
uint32_t sim_region_of(const struct sim_world *world, uint32_t node);

/* faults.c */
/* Cuts or mends the links between a node and those of a set. */
void sim_set_links(struct sim_world *world, const struct sim_node *node, uint64_t set, bool cut);
/* The node's disk is lost, backed up or restored, as far as the plan has these faults. */
void sim_disk_fault(struct sim_world *world, struct sim_node *node);
void sim_fault(struct sim_world *world);
void sim_heal(struct sim_world *world);

#endif
