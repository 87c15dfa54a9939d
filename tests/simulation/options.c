#include "tests/simulation/options.h"

#include <stdio.h>
#include <string.h>

enum {
    SHIPPED_PERCENT = 65, /* of the seeds, which have all defaults of the program */
    RETAINED_PERCENT = 60 /* of the other seeds, which have a given default */
};

static const struct {
    const char *name;
    uint32_t options;
} names[] = {
    {"shipped", SIM_OPTIONS_SHIPPED},  {"catch-up", SIM_OPTION_CATCH_UP}, {"redo", SIM_OPTION_REDO},
    {"queues", SIM_OPTION_QUEUES},     {"aside", SIM_OPTION_ASIDE},       {"newest", SIM_OPTION_NEWEST},
    {"dials", SIM_OPTION_DIALS},       {"cold", SIM_OPTION_COLD},         {"closed", SIM_OPTION_CLOSED},
    {"standbys", SIM_OPTION_STANDBYS}, {"drains", SIM_OPTION_DRAINS},     {"sharing", SIM_OPTION_SHARING},
    {"strict", SIM_OPTION_STRICT},     {"staged", SIM_OPTION_STAGED},     {"database", SIM_OPTION_DATABASE},
    {"fence", SIM_OPTION_FENCE},       {"await", SIM_OPTION_AWAIT},       {"none", 0},
};

static bool is_pinned;
static uint32_t pinned;

static bool pin_name(struct gs_slice name) {
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (gs_slice_is(name, names[i].name)) {
            pinned |= names[i].options;
            return true;
        }
    }
    (void)fprintf(stderr, "--options: \"%.*s\" is not one of:", (int)name.length, (const char *)name.bytes);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        (void)fprintf(stderr, " %s", names[i].name);
    }
    (void)fprintf(stderr, "\n");
    return false;
}

static bool pin_list(const char *list) {
    is_pinned = true;
    pinned = 0;
    for (;;) {
        const size_t length = strcspn(list, ",");
        if (!pin_name(gs_slice_make(list, length))) {
            return false;
        }
        if (list[length] == '\0') {
            return true;
        }
        list += length + 1;
    }
}

bool sim_options_read(int *argc, char **argv) {
    int count = 1;
    for (int i = 1; i < *argc; i++) {
        if (strcmp(argv[i], "--options") != 0) {
            argv[count++] = argv[i];
        } else if (!pin_list(i + 1 < *argc ? argv[++i] : "")) {
            return false;
        }
    }
    *argc = count;
    return true;
}

uint32_t sim_options_pinned(void) {
    return pinned;
}

static uint32_t draw(const struct sim_plan *plan) {
    struct sim_rng rng = {.state = plan->seed ^ UINT64_C(0x6f7074696f6e7321)};
    const bool is_shipped = sim_chance(&rng, SHIPPED_PERCENT);
    uint32_t options = 0;
    for (uint32_t option = 1; option < SIM_OPTIONS_SHIPPED; option *= 2) {
        options |= sim_chance(&rng, RETAINED_PERCENT) || is_shipped ? option : 0;
    }
    options |= sim_chance(&rng, 30) ? SIM_OPTION_COLD : 0;
    options |= sim_chance(&rng, 50) ? SIM_OPTION_CLOSED : 0;
    options |= sim_chance(&rng, 20) ? SIM_OPTION_STANDBYS : 0;
    options |= sim_chance(&rng, plan->homes || plan->grants ? 40 : 5) ? SIM_OPTION_DRAINS : 0;
    options |= sim_chance(&rng, 30) ? SIM_OPTION_STAGED : 0;
    options |= sim_chance(&rng, 50) ? SIM_OPTION_FENCE : 0;
    options |= sim_chance(&rng, RETAINED_PERCENT) || is_shipped ? SIM_OPTION_AWAIT : 0;
    return options;
}

/* Takeovers rule out a second process that writes to a copy of a region's disk. */
static void add_standbys(struct sim_plan *plan) {
    plan->standbys = !plan->clones;
    plan->found_disks = false;
    plan->chaos_ms += plan->nodes > 5 ? 0 : 3000;
}

/* Drains need members that all take part. The events of a found disk are written again, which the checks of bounded
 * counters do not model. */
static void add_drains(struct sim_plan *plan) {
    plan->drains = true;
    plan->nodes = plan->nodes > 5 ? 5 : plan->nodes;
    plan->byzantine = plan->mixed = false;
    plan->rights = plan->rights || !(plan->found_disks || plan->rules || plan->clones);
    plan->chaos_ms += 3000;
}

void sim_options_add(struct sim_plan *plan, uint32_t offered) {
    const uint32_t options = (is_pinned ? pinned : draw(plan)) & (offered | SIM_OPTIONS_UNDRAWN);
    plan->options = options;
    plan->catches_up |= (options & SIM_OPTION_CATCH_UP) != 0;
    plan->redo |= (options & SIM_OPTION_REDO) != 0;
    plan->queues |= (options & SIM_OPTION_QUEUES) != 0;
    plan->asides |= (options & SIM_OPTION_ASIDE) != 0 && plan->retention_ms > 0;
    plan->is_newest |= (options & SIM_OPTION_NEWEST) != 0;
    plan->dials |= (options & SIM_OPTION_DIALS) != 0;
    plan->cold |= (options & SIM_OPTION_COLD) != 0;
    plan->has_closed_address |= (options & SIM_OPTION_CLOSED) != 0;
    plan->is_staged = (options & SIM_OPTION_STAGED) != 0;
    if ((options & SIM_OPTION_FENCE) != 0) {
        plan->fence_after_ms = 2000 + (uint32_t)(plan->seed % 3) * 500;
    }
    if ((options & SIM_OPTION_STANDBYS) != 0) {
        add_standbys(plan);
    }
    if ((options & SIM_OPTION_DRAINS) != 0) {
        add_drains(plan);
    }
}

const char *sim_options_tolerate(const struct sim_plan *plan, const char *reason) {
    return (plan->options & SIM_OPTION_STRICT) != 0 ? NULL : reason;
}

void sim_options_format(uint32_t options, char ret_text[SIM_OPTIONS_TEXT_MAX]) {
    int length = 0;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (names[i].options != 0 ? (options & names[i].options) == names[i].options : length == 0) {
            length += snprintf(ret_text + length, (size_t)(SIM_OPTIONS_TEXT_MAX - length), "%s%s",
                               length > 0 ? "," : "", names[i].name);
            options &= ~names[i].options;
        }
    }
}

void sim_options_print(const struct sim_plan *plan) {
    char text[SIM_OPTIONS_TEXT_MAX];
    sim_options_format(plan->options, text);
    printf("seed %llu --options %s\n", (unsigned long long)plan->seed, text);
    (void)fflush(stdout);
}
