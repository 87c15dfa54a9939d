/* globalstate split: divides a cluster into more shards. node/split implements the steps. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/files.h"
#include "node/cli/options.h"
#include "node/cli/split_check.h"
#include "node/model/split_setting.h"
#include "node/runtime/config/config.h"
#include "node/split/steps.h"

#include <sodium.h>
#include <string.h>

struct task {
    enum { SEAL, BECOME, UNSEAL, RENAME } step;
    struct gs_shard shard; /* for SEAL, only the count */
    const char *name, *store, *data_dir;
};

/* No later step can reject this mistake. */
static void warn_about_copies(const struct gs_split_region *region) {
    if (region->store->log_base.position > 0) {
        gs_print("Keep a sealed copy until all shards run. The log is truncated, so a missing shard cannot be "
                 "recreated from another.\n");
    }
}

static void print_result(const struct task *task, const struct gs_split_state *state) {
    char setting[GS_SPLIT_SETTING_SIZE];
    if (task->step == SEAL) {
        gs_print("The store is sealed for %u shards, and can be copied. In all further steps, pass --split %s\n",
                 state->seal.count, state->seal.name);
    } else if (task->step != UNSEAL) {
        gs_split_setting_format(&state->lineage, setting);
        gs_print("The store is shard %u of %u. Start its node with GS_SHARD=%u/%u\n", state->shard.index,
                 state->shard.count, state->shard.index, state->shard.count);
        gs_print("An empty region that joins this shard also needs GS_SPLIT=%s\n", setting);
    } else {
        gs_print("The split is canceled, and the store is unsealed. Delete all other copies of the sealed store, and "
                 "use a new name for the next split.\n");
    }
}

static int report(const struct gs_split_settings *settings, const struct gs_problem *problem) {
    char shown[GS_STORE_URL_SHOWN_MAX];
    if (problem->field[0] == '\0') {
        return gs_cli_fail("split", "%s", problem->detail);
    }
    gs_store_url_shown(settings->url, shown);
    return gs_cli_fail("split", "%s: %s", strcmp(problem->field, GS_SPLIT_DIRECTORY) == 0 ? settings->data_dir : shown,
                       problem->detail);
}

static int run(const struct task *task, const struct gs_serve_config *config) {
    struct gs_problem problem = {0};
    struct gs_key_pair keys;
    struct gs_split_region region;
    /* The key only helps to recognize the data directory of another region. */
    const bool has_key = (config->key_text != NULL || config->key_file != NULL) &&
                         gs_key_read(config->key_text, config->key_file, &keys, &problem) == 0;
    sodium_memzero(keys.secret_key, sizeof keys.secret_key);
    const struct gs_split_settings settings = {.url = config->database_url,
                                               .data_dir = config->data_dir,
                                               .notes_directory = config->notes_directory,
                                               .cluster_name = config->cluster,
                                               .shard = config->shard,
                                               .key = has_key ? &keys.public_key : NULL,
                                               .migrates_any = task->step == SEAL,
                                               .migrates_successor = task->step == RENAME};
    int error = gs_split_region_open(&region, &settings, &problem);
    if (error == 0) {
        error = task->step == SEAL     ? gs_split_seal(&region, task->shard.count, task->name, &problem)
                : task->step == BECOME ? gs_split_become(&region, task->shard, task->name, &problem)
                : task->step == RENAME ? gs_split_rename(&region, task->name, &problem)
                                       : gs_split_unseal(&region, &problem);
    }
    if (error == 0 && task->step == SEAL) {
        warn_about_copies(&region);
    }
    gs_split_region_close(&region);
    if (error != 0) {
        return report(&settings, &problem);
    }
    print_result(task, &region.state);
    return 0;
}

static int run_with_settings(const struct task *task, int argc, char **argv) {
    struct gs_serve_config config = {.database_url = task->store, .data_dir = task->data_dir};
    struct gs_problem problem = {0};
    const int status = gs_serve_config_read_storage(argc, argv, &config, &problem) != 0
                           ? gs_cli_usage("split", "%s: %s", problem.field, problem.detail)
                           : run(task, &config);
    gs_serve_config_close(&config);
    return status;
}

/* Moves the flags that only `serve` has to the front, with their values. Returns how many arguments these are. */
static int gather_settings(int argc, char **argv, const struct gs_option *options) {
    int count = 0;
    for (int i = 0; i + 1 < argc; i++) {
        if (strncmp(argv[i], "--", 2) != 0) {
            continue;
        }
        const struct gs_option *option = options;
        while (option->name != NULL && strcmp(option->name, argv[i] + 2) != 0) {
            option++;
        }
        if (option->name == NULL && gs_serve_config_has_flag(argv[i] + 2)) {
            char *flag = argv[i], *value = argv[i + 1];
            memmove((void *)(argv + count + 2), (void *)(argv + count), (size_t)(i - count) * sizeof *argv);
            argv[count++] = flag;
            argv[count++] = value;
            i++;
        } else if (option->value != NULL) {
            i++;
        }
    }
    return count;
}

/* Returns 0 or the exit status. */
static int parse_step(const char *seal, const char *become, bool renames, struct task *task) {
    uint64_t count = 0;
    task->step = seal != NULL ? SEAL : become != NULL ? BECOME : renames ? RENAME : UNSEAL;
    if (seal != NULL && !gs_option_number("split", "seal", seal, 2, GS_SHARDS_MAX, &count)) {
        return 2;
    }
    task->shard.count = (uint32_t)count;
    if (become != NULL && !gs_shard_parse(gs_slice_make(become, strlen(become)), &task->shard)) {
        return gs_cli_usage("split", "--become: \"%s\" is not a shard J/M, with J from 0 to M-1 and M up to %d", become,
                            GS_SHARDS_MAX);
    }
    if ((become != NULL || renames) && task->name == NULL) {
        return gs_cli_usage("split", "--%s requires --split with the name that the first region's --seal printed",
                            renames ? "rename" : "become");
    }
    if (task->step == UNSEAL && task->name != NULL) {
        return gs_cli_usage("split", "--unseal does not take --split");
    }
    if (task->name != NULL && !gs_split_name_valid(task->name)) {
        return gs_cli_usage("split", "--split: \"%s\" is not a name of 1 to %d lowercase letters, digits and hyphens",
                            task->name, GS_SPLIT_NAME_MAX);
    }
    return 0;
}

int gs_cli_split(int argc, char **argv) {
    struct task task = {.name = NULL};
    const char *seal = NULL, *become = NULL;
    struct gs_split_check_options check = {.shards.command = "split"};
    bool unseals = false;
    bool renames = false;
    struct gs_option options[] = {
        {"seal", "seal a stopped region's store for a split into this number of shards", .value = &seal},
        {"become", "make a sealed store, or a copy of one, the shard J/M", .value = &become},
        {"unseal", "cancel the split; safe only before any successor has started", .flag = &unseals},
        {"rename", "give a stopped successor the split name that the other regions use", .flag = &renames},
        {"check",
         "preview a split into this number of shards; exit with 1 if recent events or pending timers would "
         "span shards, or 2 on errors",
         .value = &check.count},
        {"json", "with --check: print JSON", .flag = &check.json},
        gs_option_url(&check.shards, "with --check: a running node, or the router" GS_URL_HELP_DEFAULT),
        gs_option_token_file(&check.shards, "with --check: file containing a JWT that can read all states and events"),
        {"events", "with --check: how many of each shard's newest events to examine (default 100000)",
         .value = &check.events},
        {"split", "name of the split, which the first region's --seal printed", .value = &task.name},
        {"store", "the store (default: DATABASE_URL, else globalstate.db in the data directory)", .value = &task.store},
        {"data-dir", "the node's data directory (default: GS_DATA_DIR, else ./data)", .value = &task.data_dir},
        {0},
    };
    const int settings = gather_settings(argc, argv, options);
    gs_options_parse("split",
                     "(--seal M [--split NAME] | --become J/M --split NAME | --unseal) [FLAGS OF serve]\n"
                     "   or: globalstate split --rename --split NAME [FLAGS OF serve]\n"
                     "   or: globalstate split --check M [--url URL] [--token-file FILE] [--events N] [--json]",
                     argc - settings, argv + settings, options, NULL, 0);
    if ((seal != NULL) + (become != NULL) + unseals + renames + (check.count != NULL) != 1) {
        return gs_cli_usage("split", "specify exactly one of --check, --seal, --become, --unseal and --rename");
    }
    if (check.count != NULL) {
        return settings > 0 || task.name != NULL || task.store != NULL || task.data_dir != NULL
                   ? gs_cli_usage(
                         "split",
                         "--check reads a running node, and takes only --url, --token-file, --events and --json")
                   : gs_split_check(&check);
    }
    if (check.json || gs_option_is_given(options, "url") || check.shards.token_file != NULL || check.events != NULL) {
        return gs_cli_usage("split", "--url, --token-file, --events and --json apply only to --check");
    }
    const int status = parse_step(seal, become, renames, &task);
    return status != 0 ? status : run_with_settings(&task, settings, argv);
}
