/* usage: simulate [--first SEED] [--seeds N] [--forks | --found | --snapshots | --clocks | --volatile | --homes |
 * --verdicts | --grants | --chains | --suspensions] [--cold] [--standbys] [--drains] [--queues] [--catch-up]
 * [--redo] [--nodes N] [--no-floors] [--jobs N] [--verbose]
 *
 * --forks: in every world a member signs two histories (forker.h).
 * --found: in every world disks are lost, and some of them found again.
 * --snapshots: in every world disks are lost, and logs forget soon: others can help with a snapshot only.
 * --clocks: in every world one region's clock is wrong at times, by minutes or by a month.
 * --volatile: in every world there are aggregates that live in memory alone (volatiles.c).
 * --homes: in every world there is a type whose aggregates have one home each (homes.c).
 * --verdicts: in every world regions break rules together, and each node runs the judge (verdicts.h).
 * --grants: in every world players spend grants in changing regions, and disks are lost, restored or copied (grants.h).
 * --chains: in every world an operator performs a sequence of procedures while players play (chain.h).
 * --suspensions: in every world regions fail, are suspended and return (suspensions.h). It has its own standbys and
 *   drains.
 * --cold, with any of these: nodes have no memory for all of their state (cold.c).
 * --redo, with any of these: starts leave changed states evicted, and apply their deltas when they load them.
 * --catch-up, with any of these: after a start, a node accepts calls only when it has caught up (catch_up.h).
 * --queues, with any of these: calls wait in a queue at their node, so that one step takes several.
 * --standbys, with any of these but --forks, --found and --chains: standbys take over in most regions (standbys.h).
 * --drains, with any of these but --forks and --chains: an operator drains and recalls regions (drains.h).
 * --nodes: the number of regions, from 2 to 64. The kinds and options that allow only a few regions reduce it.
 * --no-floors: a check that judged too few cases (tally.h) does not fail the run. Mutants are tried with it.
 *
 * Runs N worlds, in as many processes as --jobs says. Every sixteenth is run twice: the same seed must give the same
 * trace. The first that fails is printed with its plan; run it again with --first SEED --seeds 1. */
#define _DEFAULT_SOURCE /* MAP_ANONYMOUS */
#include "tests/simulation/chain.h"
#include "tests/simulation/suspensions.h"
#include "tests/simulation/world.h"

#include <sodium.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

static const char *const kind_options[] = {[KIND_ANY] = "",
                                           [KIND_FORKS] = " --forks",
                                           [KIND_FOUND] = " --found",
                                           [KIND_SNAPSHOTS] = " --snapshots",
                                           [KIND_CLOCKS] = " --clocks",
                                           [KIND_VOLATILE] = " --volatile",
                                           [KIND_HOMES] = " --homes",
                                           [KIND_VERDICTS] = " --verdicts",
                                           [KIND_GRANTS] = " --grants",
                                           [KIND_CHAINS] = " --chains",
                                           [KIND_SUSPENSIONS] = " --suspensions"};

enum {
    JOBS_MAX = 64,
    SEEDS_FOR_ALL_POINTS = 600 /* so many that none of the points is left out by chance */
};

struct options {
    uint64_t first, seeds;
    uint32_t jobs;
    uint32_t nodes; /* 0: the seed decides */
    bool verbose;
    enum sim_kind kind;
    bool cold, redo, standbys, drains;
    bool queues;
    bool catches_up;
    bool no_floors;
    const char *program;
};

/* Over the worlds of one process: a run in which nothing was decided, or found, proves nothing. */
struct totals {
    uint64_t seed; /* the last one begun, for a process that dies */
    uint64_t steps, removed, cleaned, reseeded, installed, aside, cuts, rewound, rebuilt_states, found, imported, ahead,
        restarts, volatiles, loads, home_writes, home_moves, home_looks, takeovers, drains;
    uint64_t kills[SIM_KILL_POINTS];
    struct sim_tally tally;
};

/* Shared between the processes. */
struct run {
    atomic_bool failed;
    struct totals totals[JOBS_MAX];
};

static void print_plan(const struct sim_plan *plan) {
    const struct {
        bool on;
        const char *name;
    } faults[] = {
        {plan->crashes, "crashes"},
        {plan->partitions, "partitions"},
        {plan->one_way, "one-way"},
        {plan->failed_commits, "failed-commits"},
        {plan->wiped_disks, "wiped-disks"},
        {plan->restored_disks, "restored-disks"},
        {plan->found_disks, "found-disks"},
        {plan->lying_disks, "lying-disks"},
        {plan->clock_steps, "clock-steps"},
        {plan->clock_drift, "clock-drift"},
        {plan->pauses, "pauses"},
        {plan->bridges, "bridges"},
        {plan->slow_links, "slow-links"},
        {plan->byzantine, "byzantine"},
        {plan->rights, "rights"},
        {plan->stored_in, "stored-in"},
        {plan->leaves, "leaves"},
        {plan->retires, "retires"},
        {plan->patient, "patient"},
        {plan->seeds == SIM_SEEDS_CHAIN, "chain"},
        {plan->seeds == SIM_SEEDS_STAR, "star"},
        {plan->kill_points, "kill-points"},
        {plan->mixed, "mixed-versions"},
        {plan->rules, "rules"},
        {plan->wrong_clocks, "wrong-clocks"},
        {plan->cold, "cold"},
        {plan->redo, "redo"},
        {plan->standbys, "standbys"},
        {plan->drains, "drains"},
        {plan->asides, "snapshots"},
        {plan->clones, plan->images ? "image" : "clone"},
    };
    printf("  %u nodes, %u calls, loss %u%%, dup %u%%, delay ≤ %u ms, disk ≤ %u ms, faults every %u ms, %llu ms:",
           plan->nodes, plan->calls, plan->loss_percent, plan->dup_percent, plan->delay_ms_max, plan->disk_ms_max,
           plan->fault_every_ms, (unsigned long long)plan->chaos_ms);
    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++) {
        printf("%s%s", faults[i].on ? " " : "", faults[i].on ? faults[i].name : "");
    }
    printf("\n");
}

/* Only worlds of any kind truncate. */
static bool print_kills(const struct totals *all, const struct options *options) {
    bool enough = true;
    printf("killed at");
    for (int i = 0; i < SIM_KILL_POINTS; i++) {
        printf(" %s %llu%s", sim_kill_point_names[i], (unsigned long long)all->kills[i],
               i + 1 < SIM_KILL_POINTS ? "," : "");
        bool is_truncation = i == SIM_TRUNCATE_BEFORE || i == SIM_TRUNCATE_AFTER;
        enough = enough && (all->kills[i] > 0 || (is_truncation && options->kind != KIND_ANY));
    }
    printf("\n");
    return enough || options->seeds < SEEDS_FOR_ALL_POINTS;
}

/* The same world with a member that forks, and without what would make checks moot. */
static void add_fork(struct sim_plan *plan) {
    plan->forks = true;
    plan->retention_ms = 0; /* a fork whose point is gone from every log cannot be decided any more */
    plan->byzantine = plan->rights = false;
    plan->wiped_disks = plan->restored_disks = plan->lying_disks = plan->retires = false;
}

/* The same world with disks that are lost, and without what keeps their events from being written again. */
static void add_found(struct sim_plan *plan) {
    plan->retention_ms = 0;
    plan->wiped_disks = plan->found_disks = true;
    plan->byzantine = plan->rights = plan->restored_disks = plan->lying_disks = plan->retires = false;
    plan->fault_every_ms = 100 + plan->fault_every_ms % 300;
    plan->chaos_ms += plan->patient ? 0 : 15000; /* time for lives to be closed meanwhile */
}

/* The same world with disks that are lost, and logs in which nothing old is left. */
static void add_snapshots(struct sim_plan *plan) {
    plan->retention_ms = 50 + plan->fault_every_ms % 200;
    plan->wiped_disks = plan->asides = true;
    plan->nodes = plan->nodes < 3 ? 3 : plan->nodes;
    plan->byzantine = plan->found_disks = plan->restored_disks = plan->lying_disks = plan->retires = false;
    plan->fault_every_ms = 200 + plan->fault_every_ms % 300;
    plan->chaos_ms += 15000; /* time for lives to be closed and logs to be cut meanwhile */
    plan->settle_ms *= 3;    /* who is left behind waits before it does something about that */
}

/* The same world with a region whose clock is wrong at times, and that writes whenever it does not know. */
static void add_clocks(struct sim_plan *plan) {
    plan->wrong_clocks = plan->partitions = plan->crashes = true;
    plan->byzantine = plan->retires = false;
    plan->fault_every_ms = 100 + plan->fault_every_ms % 500;
}

/* The same world with a volatile type, and without what makes a way longer than can be said beforehand. */
static void add_volatile(struct sim_plan *plan) {
    plan->volatiles = true;
    plan->nodes = plan->nodes > 5 ? 5 : plan->nodes;
    plan->byzantine = plan->retires = plan->mixed = plan->pauses = plan->slow_links = false;
    plan->wiped_disks = plan->restored_disks = plan->lying_disks = plan->found_disks = false;
}

/* The same world with a copy of a region, and no other disk that is lost. Only things with homes are written. */
static void add_clone(struct sim_plan *plan, bool is_image) {
    plan->clones = true;
    plan->images = is_image;
    plan->calls = 0;
    plan->seeds = SIM_SEEDS_ALL;
    plan->wiped_disks = plan->found_disks = plan->restored_disks = plan->lying_disks = false;
    plan->retires = plan->mixed = false;
    plan->chaos_ms += 9000;
}

/* The same world with a type whose aggregates have one home each. Of 13 worlds two have wrong clocks, and one each
 * disks that are found, snapshots, a copy of a disk, and an image of a machine. */
static void add_homes(struct sim_plan *plan) {
    plan->homes = true;
    plan->nodes = plan->nodes > 5 ? 5 : plan->nodes;
    plan->byzantine = false;
    plan->retention_ms = 0;
    plan->fault_every_ms = 100 + plan->fault_every_ms % 500;
    plan->cold = plan->seed % 11 < 2;
    if (plan->seed % 13 < 2) {
        add_clocks(plan);
    }
    if (plan->seed % 13 == 2) {
        add_found(plan);
    } else if (plan->seed % 13 == 3) {
        add_snapshots(plan);
    } else if (plan->seed % 13 == 4 || plan->seed % 13 == 5) {
        add_clone(plan, plan->seed % 13 == 5);
    } else {
        plan->chaos_ms += 6000;
    }
}

/* The same world with rules that regions break together. A member that never acknowledges would delay verdicts for
 * ever, and a found disk has its events written again under other names. */
static void add_verdicts(struct sim_plan *plan) {
    plan->verdicts = plan->partitions = true;
    plan->nodes = plan->nodes > 5 ? 5 : plan->nodes;
    plan->calls = plan->calls > 10 ? 10 : plan->calls;
    plan->byzantine = plan->found_disks = plan->mixed = plan->rules = false;
    plan->cold = plan->seed % 11 < 2;
    plan->chaos_ms += plan->patient ? 0 : 4000;
}

/* The same world with no clients but the players. Of 7 worlds, two each lose disks and restore them from backups, and
 * one each has a copy of a disk and an image of a machine. Few nodes make a world cheap, and races between them likely.
 */
static void add_grants(struct sim_plan *plan) {
    const uint64_t variant = plan->seed % 7;
    plan->grants = plan->rights = plan->partitions = true;
    plan->nodes = plan->nodes > 4 ? 3 : plan->nodes;
    plan->calls = 0;
    plan->byzantine = plan->found_disks = plan->rules = plan->patient = false;
    plan->retention_ms = 0;
    plan->fault_every_ms = 100 + plan->fault_every_ms % 400;
    plan->chaos_ms = 5000 + plan->chaos_ms % 3000;
    plan->cold = plan->seed % 11 < 2;
    plan->gains_homes = plan->seed % 9 == 0;
    plan->wiped_disks = plan->wiped_disks || variant < 2;
    plan->restored_disks = plan->restored_disks || variant == 2 || variant == 3;
    if (variant == 4 || variant == 5) {
        add_clone(plan, variant == 5);
        plan->chaos_ms -= 6000;
    }
}

/* The same world with takeovers, and without a second process that writes to a copy of a region's disk. */
static void add_standbys(struct sim_plan *plan) {
    plan->standbys = !plan->clones;
    plan->found_disks = false;
    plan->chaos_ms += plan->nodes > 5 ? 0 : 3000;
}

/* The same world with drains, which need members that all take part. The events of a found disk are written again,
 * which the checks of bounded counters do not model. */
static void add_drains(struct sim_plan *plan) {
    plan->drains = true;
    plan->nodes = plan->nodes > 5 ? 5 : plan->nodes;
    plan->byzantine = plan->mixed = false;
    plan->rights = plan->rights || !(plan->found_disks || plan->rules || plan->clones);
    plan->chaos_ms += 3000;
}

static void print_again(const struct options *options, uint64_t seed) {
    printf("again: %s%s%s%s%s%s%s%s --first %llu --seeds 1", options->program, kind_options[options->kind],
           options->cold ? " --cold" : "", options->redo ? " --redo" : "", options->standbys ? " --standbys" : "",
           options->drains ? " --drains" : "", options->queues ? " --queues" : "",
           options->catches_up ? " --catch-up" : "", (unsigned long long)seed);
    if (options->nodes > 0) {
        printf(" --nodes %u", options->nodes);
    }
    printf("\n");
}

static bool run_seed(struct sim_world *world, uint64_t seed, const struct options *options, struct totals *totals,
                     uint64_t *ret_trace) {
    enum sim_kind kind = options->kind;
    struct sim_plan plan;
    totals->seed = seed;
    sim_plan_draw(seed, options->nodes, &plan);
    static void (*const adds[])(struct sim_plan *) = {
        [KIND_FORKS] = add_fork,          [KIND_FOUND] = add_found,
        [KIND_SNAPSHOTS] = add_snapshots, [KIND_CLOCKS] = add_clocks,
        [KIND_VOLATILE] = add_volatile,   [KIND_HOMES] = add_homes,
        [KIND_VERDICTS] = add_verdicts,   [KIND_GRANTS] = add_grants,
        [KIND_CHAINS] = sim_chain_plan,   [KIND_SUSPENSIONS] = sim_suspensions_plan};
    if (kind != KIND_ANY) {
        adds[kind](&plan);
    }
    if (options->standbys) {
        add_standbys(&plan);
    }
    if (options->drains) {
        add_drains(&plan);
    }
    plan.cold = plan.cold || options->cold || options->redo;
    plan.redo = options->redo;
    plan.queues = options->queues;
    plan.catches_up = plan.catches_up || options->catches_up;
    plan.tells = options->verbose && options->seeds == 1;
    bool ok = sim_world_run(world, &plan);
    if (!ok) {
        printf("FAILED seed %llu at %llu ms: %s\n", (unsigned long long)seed, (unsigned long long)world->now_ms,
               world->failure);
        print_plan(&plan);
        sim_chain_print(world);
        sim_suspensions_print(world);
        print_again(options, seed);
    }
    *ret_trace = world->trace;
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        if (world->nodes[i].core != NULL) {
            sim_count_cleaned(world, &world->nodes[i]);
        }
    }
    totals->steps += world->steps;
    totals->removed += world->removed;
    totals->cleaned += world->cleaned;
    totals->reseeded += world->reseeded;
    totals->installed += world->installed;
    totals->aside += world->aside;
    totals->cuts += world->cuts;
    totals->rewound += world->rewound;
    totals->rebuilt_states += world->rebuilt_states;
    totals->found += world->found;
    totals->imported += world->imported;
    totals->ahead += world->ahead;
    totals->restarts += world->restarts;
    totals->drains += world->drains;
    totals->takeovers += world->takeovers;
    totals->volatiles += world->volatiles;
    totals->loads += world->loads;
    totals->home_writes += world->home_writes;
    totals->home_moves += world->home_moves;
    totals->home_looks += world->home_looks;
    for (int i = 0; i < SIM_KILL_POINTS; i++) {
        totals->kills[i] += world->kills[i];
    }
    sim_world_close(world);
    return ok;
}

/* Every jobs-th seed, from the job-th one on. */
static bool run_some(const struct options *options, struct run *run, uint32_t job) {
    struct sim_world *world = calloc(1, sizeof *world);
    bool ok = world != NULL;
    for (uint64_t i = job; ok && i < options->seeds && !atomic_load(&run->failed); i += options->jobs) {
        uint64_t seed = options->first + i;
        uint64_t trace = 0;
        uint64_t again = 0;
        ok = run_seed(world, seed, options, &run->totals[job], &trace);
        sim_tally_end_world(&world->tally);
        sim_tally_add(&run->totals[job].tally, &world->tally);
        if (ok && seed % 16 == 0) {
            ok = run_seed(world, seed, options, &run->totals[job], &again);
            if (ok && trace != again) {
                printf("FAILED seed %llu: two runs differ\n", (unsigned long long)seed);
                print_again(options, seed);
                ok = false;
            }
        }
        if (options->verbose && ok) {
            printf("seed %llu ok, trace %016llx\n", (unsigned long long)seed, (unsigned long long)trace);
        }
    }
    free(world);
    if (!ok) {
        atomic_store(&run->failed, true);
    }
    fflush(stdout);
    return ok;
}

/* One process goes through all of them itself: a debugger sees more then. */
static bool run_all(const struct options *options, struct run *run) {
    if (options->jobs == 1) {
        return run_some(options, run, 0);
    }
    pid_t workers[JOBS_MAX] = {0};
    bool ok = true;
    for (uint32_t job = 0; job < options->jobs; job++) {
        workers[job] = fork();
        if (workers[job] == 0) {
            _exit(run_some(options, run, job) ? 0 : 1);
        }
        ok = ok && workers[job] > 0;
    }
    for (uint32_t job = 0; job < options->jobs; job++) {
        int status = 0;
        bool ended = workers[job] > 0 && waitpid(workers[job], &status, 0) == workers[job];
        if (ended && WIFSIGNALED(status)) {
            printf("FAILED seed %llu: signal %d\n", (unsigned long long)run->totals[job].seed, WTERMSIG(status));
            print_again(options, run->totals[job].seed);
            atomic_store(&run->failed, true);
        }
        ok = ok && ended && WIFEXITED(status) && WEXITSTATUS(status) == 0;
    }
    return ok;
}

static struct totals add_up(const struct options *options, const struct run *run) {
    struct totals all = {0};
    for (uint32_t i = 0; i < options->jobs; i++) {
        const struct totals *one = &run->totals[i];
        sim_tally_add(&all.tally, &one->tally);
        all.steps += one->steps;
        all.removed += one->removed;
        all.cleaned += one->cleaned;
        all.reseeded += one->reseeded;
        all.installed += one->installed;
        all.aside += one->aside;
        all.cuts += one->cuts;
        all.rewound += one->rewound;
        all.rebuilt_states += one->rebuilt_states;
        all.found += one->found;
        all.imported += one->imported;
        all.ahead += one->ahead;
        all.restarts += one->restarts;
        all.drains += one->drains;
        all.takeovers += one->takeovers;
        all.volatiles += one->volatiles;
        all.loads += one->loads;
        all.home_writes += one->home_writes;
        all.home_moves += one->home_moves;
        all.home_looks += one->home_looks;
        for (int j = 0; j < SIM_KILL_POINTS; j++) {
            all.kills[j] += one->kills[j];
        }
    }
    return all;
}

/* Replaced processes survive only where all state is in memory, and receive messages only where there are no homes. */
static bool report_takeovers(const struct totals *all, const struct options *options) {
    const struct sim_counts *checks = all->tally.checks;
    const uint64_t required = options->cold || options->no_floors ? 0 : sim_tally_required(options->seeds, 40);
    printf("%llu takeovers\n", (unsigned long long)all->takeovers);
    return checks[SIM_CHECK_FENCED].covered >= required &&
           (options->kind == KIND_HOMES || checks[SIM_CHECK_YIELDS].covered >= required);
}

/* What was met on the way; false: too little of it for the run to prove anything. */
static bool report(const struct totals *all, const struct options *options) {
    bool enough = true;
    uint64_t seeds = options->seeds;
    if (options->kind == KIND_FOUND) {
        printf("%llu disks were found, %llu logs were cut, %llu batches imported\n", (unsigned long long)all->found,
               (unsigned long long)all->cuts, (unsigned long long)all->imported);
        enough = seeds < 200 || (all->found > seeds / 4 && all->cuts > seeds / 100);
    } else if (options->kind == KIND_FORKS) {
        printf("%llu logs were cut, %llu batches imported\n", (unsigned long long)all->cuts,
               (unsigned long long)all->imported);
        enough = seeds < 50 || (all->cuts > seeds / 4 && all->imported > seeds / 4);
    }
    if (all->cuts > 0) {
        printf("%llu of %llu cuts returned to a rewind point and rebuilt %llu states; %llu logs were set aside\n",
               (unsigned long long)all->rewound, (unsigned long long)all->cuts, (unsigned long long)all->rebuilt_states,
               (unsigned long long)all->aside);
        enough = enough && (options->kind != KIND_SUSPENSIONS || seeds < 100 || all->rebuilt_states > seeds / 20);
    }
    if (options->kind == KIND_SNAPSHOTS) {
        printf("%llu logs were put aside\n", (unsigned long long)all->aside);
        enough = seeds < 50 || (all->installed > seeds / 4 && all->aside > seeds / 10);
    }
    if (options->kind == KIND_CLOCKS) {
        printf("%llu batches were ahead of their time\n", (unsigned long long)all->ahead);
        enough = seeds < 50 || all->ahead > seeds / 8;
    }
    if (options->kind == KIND_VOLATILE) {
        printf("%llu volatile writes\n", (unsigned long long)all->volatiles);
        enough = seeds < 50 || all->volatiles > seeds * 20;
    }
    if (options->kind == KIND_HOMES) {
        printf("%llu writes to aggregates with homes, which moved %llu times; %llu reads and failed guards\n",
               (unsigned long long)all->home_writes, (unsigned long long)all->home_moves,
               (unsigned long long)all->home_looks);
        enough = seeds < 50 ||
                 (all->home_writes > seeds * 20 && all->home_moves > seeds * 10 && all->home_looks > seeds * 5);
    }
    if (options->standbys) {
        enough = report_takeovers(all, options) && enough;
    }
    if (options->drains) {
        printf("%llu drains\n", (unsigned long long)all->drains);
        enough = enough && (options->no_floors ||
                            all->tally.checks[SIM_CHECK_ONE_ACTOR].covered >= sim_tally_required(seeds, 35));
    }
    if (options->catches_up && !options->no_floors) {
        enough = enough && all->tally.checks[SIM_CHECK_CURRENT].covered >= sim_tally_required(seeds, 35);
    }
    if (options->cold) {
        printf("%llu states were loaded again\n", (unsigned long long)all->loads);
        enough = enough && (seeds < 50 || all->loads > seeds * 20);
    }
    if (options->kind == KIND_ANY) {
        printf("%llu lives went on after their process had died\n", (unsigned long long)all->restarts);
        enough = enough && (seeds < 50 || all->restarts > seeds / 8);
    }
    printf("%llu seeds from %llu, %llu steps, %llu records removed, %llu aggregates cleaned, %llu nodes made anew, "
           "%llu snapshots installed: all checks held\n",
           (unsigned long long)seeds, (unsigned long long)options->first, (unsigned long long)all->steps,
           (unsigned long long)all->removed, (unsigned long long)all->cleaned, (unsigned long long)all->reseeded,
           (unsigned long long)all->installed);
    /* The member that forks is a trusted key that agrees to no closing: nothing is cleaned there. */
    bool cleaned = seeds < 50 || options->kind != KIND_ANY || all->cleaned > seeds / 8;
    return (options->kind == KIND_SUSPENSIONS || print_kills(all, options)) && enough && cleaned;
}

static bool read_options(int argc, char **argv, struct options *options) {
    *options = (struct options){.first = 1, .seeds = 100, .jobs = 1, .program = argv[0]};
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--first") == 0 && i + 1 < argc) {
            options->first = strtoull(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--seeds") == 0 && i + 1 < argc) {
            options->seeds = strtoull(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--jobs") == 0 && i + 1 < argc) {
            options->jobs = (uint32_t)strtoul(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--nodes") == 0 && i + 1 < argc) {
            options->nodes = (uint32_t)strtoul(argv[++i], NULL, 10);
            if (options->nodes < 2 || options->nodes > SIM_NODES_MAX) {
                return false;
            }
        } else if (strcmp(argv[i], "--forks") == 0) {
            options->kind = KIND_FORKS;
        } else if (strcmp(argv[i], "--found") == 0) {
            options->kind = KIND_FOUND;
        } else if (strcmp(argv[i], "--snapshots") == 0) {
            options->kind = KIND_SNAPSHOTS;
        } else if (strcmp(argv[i], "--clocks") == 0) {
            options->kind = KIND_CLOCKS;
        } else if (strcmp(argv[i], "--volatile") == 0) {
            options->kind = KIND_VOLATILE;
        } else if (strcmp(argv[i], "--homes") == 0) {
            options->kind = KIND_HOMES;
        } else if (strcmp(argv[i], "--verdicts") == 0) {
            options->kind = KIND_VERDICTS;
        } else if (strcmp(argv[i], "--grants") == 0) {
            options->kind = KIND_GRANTS;
        } else if (strcmp(argv[i], "--chains") == 0) {
            options->kind = KIND_CHAINS;
        } else if (strcmp(argv[i], "--suspensions") == 0) {
            options->kind = KIND_SUSPENSIONS;
        } else if (strcmp(argv[i], "--cold") == 0) {
            options->cold = true;
        } else if (strcmp(argv[i], "--redo") == 0) {
            options->redo = true;
        } else if (strcmp(argv[i], "--queues") == 0) {
            options->queues = true;
        } else if (strcmp(argv[i], "--catch-up") == 0) {
            options->catches_up = true;
        } else if (strcmp(argv[i], "--standbys") == 0) {
            options->standbys = true;
        } else if (strcmp(argv[i], "--drains") == 0) {
            options->drains = true;
        } else if (strcmp(argv[i], "--no-floors") == 0) {
            options->no_floors = true;
        } else if (strcmp(argv[i], "--verbose") == 0) {
            options->verbose = true;
        } else {
            return false;
        }
    }
    bool combines = !options->standbys || (options->kind != KIND_FORKS && options->kind != KIND_FOUND);
    combines = combines && (!options->drains || options->kind != KIND_FORKS);
    const bool is_scripted = options->kind == KIND_CHAINS || options->kind == KIND_SUSPENSIONS;
    combines = combines && (!is_scripted || !(options->standbys || options->drains));
    return combines && options->jobs >= 1 && options->jobs <= JOBS_MAX;
}

int main(int argc, char **argv) {
    struct options options;
    if (!read_options(argc, argv, &options)) {
        fprintf(stderr,
                "usage: %s [--first SEED] [--seeds N] [--forks | --found | --snapshots | --clocks | --volatile | "
                "--homes | --verdicts | --grants | --chains | --suspensions] [--cold] [--redo] [--standbys] [--drains] "
                "[--queues] [--catch-up] [--nodes 2..%d] [--no-floors] [--jobs 1..%d] [--verbose]\n",
                argv[0], SIM_NODES_MAX, JOBS_MAX);
        return 2;
    }
    struct run *run = mmap(NULL, sizeof *run, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (run == MAP_FAILED || sodium_init() < 0) {
        fprintf(stderr, "%s: out of memory\n", argv[0]);
        return 1;
    }
    if (!run_all(&options, run)) {
        return 1;
    }
    struct totals all = add_up(&options, run);
    all.tally.has_one_version = options.drains; /* see add_drains */
    sim_tally_print(&all.tally, options.kind, stdout);
    bool enough = report(&all, &options);
    return (options.no_floors || sim_tally_meets_floors(&all.tally, options.kind, stdout)) && enough ? 0 : 1;
}
