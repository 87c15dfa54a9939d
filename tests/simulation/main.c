/* usage: simulate [--first SEED] [--seeds N] [--forks | --found | --snapshots | --clocks | --volatile | --homes |
 * --verdicts | --grants | --chains | --suspensions] [--options LIST] [--nodes N] [--no-floors] [--jobs N]
 * [--verbose]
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
 * --options: every world has these options, and not those that its seed draws (options.h). Standbys do not combine with
 *   --forks, --found, --chains and --suspensions. Drains do not combine with --forks, --chains and --suspensions.
 * --nodes: the number of regions, from 2 to 64. The kinds and options that allow only a few regions reduce it.
 * --no-floors: a check that judged too few cases (tally.h) does not fail the run. Mutants are tried with it.
 *
 * Runs N worlds, in as many processes as --jobs says. Every sixteenth is run twice: the same seed must give the same
 * trace. The first that fails is printed with its plan; run it again with --first SEED --seeds 1. */
#define _DEFAULT_SOURCE /* MAP_ANONYMOUS */
#include "tests/simulation/chain.h"
#include "tests/simulation/options.h"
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
    bool no_floors;
    const char *program;
};

/* Over the worlds of one process: a run in which nothing was decided, or found, proves nothing. */
struct totals {
    uint64_t seed; /* the last one begun, for a process that dies */
    uint64_t steps, removed, cleaned, reseeded, installed, aside, cuts, rewound, rebuilt_states, found, imported, ahead,
        restarts, volatiles, loads, home_writes, home_moves, home_looks, takeovers, drains;
    uint64_t with_catch_up, with_cold, with_drains, with_survivors; /* the worlds that have floors for these */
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

static uint32_t offered_options(enum sim_kind kind) {
    /* The member that forks never returns. A replaced store whose first writes no peer has would wait for it. */
    const uint32_t await = SIM_OPTION_AWAIT & (kind == KIND_FORKS ? sim_options_pinned() : UINT32_MAX);
    if (kind == KIND_FORKS || kind == KIND_CHAINS || kind == KIND_SUSPENSIONS) {
        return SIM_OPTIONS_PASSIVE | await | (kind == KIND_SUSPENSIONS ? SIM_OPTION_FENCE : 0);
    }
    return SIM_OPTIONS_PASSIVE | await | SIM_OPTION_DRAINS | (kind == KIND_FOUND ? 0 : SIM_OPTION_STANDBYS) |
           (kind == KIND_GRANTS || kind == KIND_HOMES ? SIM_OPTION_STAGED : 0);
}

static struct sim_plan draw_plan(uint64_t seed, const struct options *options) {
    static void (*const adds[])(struct sim_plan *) = {
        [KIND_FORKS] = add_fork,          [KIND_FOUND] = add_found,
        [KIND_SNAPSHOTS] = add_snapshots, [KIND_CLOCKS] = add_clocks,
        [KIND_VOLATILE] = add_volatile,   [KIND_HOMES] = add_homes,
        [KIND_VERDICTS] = add_verdicts,   [KIND_GRANTS] = add_grants,
        [KIND_CHAINS] = sim_chain_plan,   [KIND_SUSPENSIONS] = sim_suspensions_plan};
    struct sim_plan plan;
    sim_plan_draw(seed, options->nodes, &plan);
    if (options->kind != KIND_ANY) {
        adds[options->kind](&plan);
    }
    sim_options_add(&plan, offered_options(options->kind));
    plan.tells = options->verbose && options->seeds == 1;
    return plan;
}

static void print_again(const struct options *options, uint64_t seed) {
    char list[SIM_OPTIONS_TEXT_MAX];
    sim_options_format(draw_plan(seed, options).options, list);
    printf("again: %s%s --options %s --first %llu --seeds 1", options->program, kind_options[options->kind], list,
           (unsigned long long)seed);
    if (options->nodes > 0) {
        printf(" --nodes %u", options->nodes);
    }
    printf("\n");
}

static bool run_seed(struct sim_world *world, uint64_t seed, const struct options *options, struct totals *totals,
                     uint64_t *ret_trace) {
    const struct sim_plan plan = draw_plan(seed, options);
    totals->seed = seed;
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

static void count_options(const struct sim_plan *plan, struct totals *totals) {
    totals->with_catch_up += plan->catches_up;
    totals->with_cold += (plan->options & SIM_OPTION_COLD) != 0;
    totals->with_drains += plan->drains;
    totals->with_survivors += plan->standbys && !plan->cold && !plan->suspensions;
}

/* With the option `strict`, such a seed may reproduce the expected failure. */
static void print_tolerated(const struct sim_world *world) {
    char list[SIM_OPTIONS_TEXT_MAX];
    sim_options_format(world->plan.options, list);
    for (int i = 0; i < SIM_CHECKS; i++) {
        const struct sim_exempted *exempted = world->tally.checks[i].exempted;
        for (int j = 0; j < SIM_REASONS_MAX && exempted[j].reason != NULL; j++) {
            if (strstr(exempted[j].reason, "(expected failure") != NULL) {
                printf("seed %llu --options %s is exempt from %s: %s\n", (unsigned long long)world->plan.seed, list,
                       sim_floors[i].name, exempted[j].reason);
            }
        }
    }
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
        count_options(&world->plan, &run->totals[job]);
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
            print_tolerated(world);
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
        all.with_catch_up += one->with_catch_up;
        all.with_cold += one->with_cold;
        all.with_drains += one->with_drains;
        all.with_survivors += one->with_survivors;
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

static bool has_covered(const struct totals *all, enum sim_check check, uint64_t worlds, uint32_t percent) {
    const uint64_t covered = all->tally.checks[check].covered;
    const uint64_t required = sim_tally_required(worlds, percent);
    if (covered < required) {
        printf("FAILED floor: %llu of the %llu worlds with its option cover the check \"%s\"; %llu must\n",
               (unsigned long long)covered, (unsigned long long)worlds, sim_floors[check].name,
               (unsigned long long)required);
    }
    return covered >= required;
}

/* Replaced processes survive only where all state is in memory, and receive messages only where there are no homes. */
static bool report_options(const struct totals *all, const struct options *options) {
    printf("%llu takeovers, %llu drains, %llu states were loaded again\n", (unsigned long long)all->takeovers,
           (unsigned long long)all->drains, (unsigned long long)all->loads);
    if (all->with_cold >= 50 && all->loads <= all->with_cold * 20) {
        return false;
    }
    return options->no_floors ||
           (has_covered(all, SIM_CHECK_FENCED, all->with_survivors, 40) &&
            has_covered(all, SIM_CHECK_YIELDS, options->kind == KIND_HOMES ? 0 : all->with_survivors, 40) &&
            has_covered(all, SIM_CHECK_ONE_ACTOR, all->with_drains, 35) &&
            has_covered(all, SIM_CHECK_CURRENT, all->with_catch_up, 35));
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
    enough = report_options(all, options) && enough;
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
        } else if (strcmp(argv[i], "--no-floors") == 0) {
            options->no_floors = true;
        } else if (strcmp(argv[i], "--verbose") == 0) {
            options->verbose = true;
        } else {
            return false;
        }
    }
    const bool combines = (sim_options_pinned() & ~(offered_options(options->kind) | SIM_OPTIONS_UNDRAWN)) == 0;
    return combines && options->jobs >= 1 && options->jobs <= JOBS_MAX;
}

int main(int argc, char **argv) {
    struct options options;
    if (!sim_options_read(&argc, argv) || !read_options(argc, argv, &options)) {
        fprintf(stderr,
                "usage: %s [--first SEED] [--seeds N] [--forks | --found | --snapshots | --clocks | --volatile | "
                "--homes | --verdicts | --grants | --chains | --suspensions] [--options LIST] "
                "[--nodes 2..%d] [--no-floors] [--jobs 1..%d] [--verbose]\n",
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
    all.tally.has_one_version = all.with_drains == options.seeds; /* see add_drains in options.c */
    sim_tally_print(&all.tally, options.kind, stdout);
    bool enough = report(&all, &options);
    return (options.no_floors || sim_tally_meets_floors(&all.tally, options.kind, stdout)) && enough ? 0 : 1;
}
