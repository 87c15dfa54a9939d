/* `globalstate forks`: origins that have signed two histories; `forks decide`: which one is kept. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/options.h"
#include "node/cli/regions.h"
#include "node/cli/shards.h"
#include "node/cli/subject_path.h"

#include <globalstate/json_document.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ANSWER_DEPTH = GS_VALUE_DEPTH_MAX + 8, PATH_MAX_BYTES = 128, PAGE_ENTRIES = 1000 };

struct choice {
    const char *keep;     /* NULL: the lower hash */
    const char *others;   /* "import" or "drop" */
    const char *importer; /* NULL: whoever has it */
    const char *reason;
};

static void print_text(struct gs_slice map, const char *name, const char *after) {
    struct gs_slice value = gs_map_get(map, name);
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    struct gs_slice text = value.length > 0 && gs_value_kind(value) == GS_KIND_STR ? gs_read_str(&reader, value.length)
                                                                                   : (struct gs_slice){0};
    gs_print("%.*s", (int)text.length, text.bytes != NULL ? (const char *)text.bytes : "");
    gs_print_lines(stdout, gs_slice_make(after, strlen(after)));
}

static void print_json(struct gs_slice map, const char *name, const char *after) {
    struct gs_slice value = gs_map_get(map, name);
    struct gs_buffer out = {0};
    if (value.length > 0) {
        gs_json_write(value, &out);
    }
    gs_print("%.*s", (int)out.length, out.bytes != NULL ? (const char *)out.bytes : "");
    gs_print_lines(stdout, gs_slice_make(after, strlen(after)));
    gs_buffer_close(&out);
}

static bool is_true(struct gs_slice map, const char *name) {
    static const uint8_t yes = 0xc3;
    struct gs_slice value = gs_map_get(map, name);
    return value.length == 1 && value.bytes[0] == yes;
}

/* Calls `print` for each member of an array. */
static void each(struct gs_slice map, const char *name, void (*print)(struct gs_slice)) {
    struct gs_slice array = gs_map_get(map, name);
    struct gs_reader reader;
    gs_reader_init(&reader, array.bytes, array.length);
    reader.nodes_left = UINT32_MAX;
    uint32_t count = array.length > 0 ? gs_read_array(&reader, UINT32_MAX) : 0;
    for (uint32_t i = 0; i < count && reader.error == 0; i++) {
        print(gs_read_value(&reader));
    }
}

static void print_branch(struct gs_slice branch) {
    gs_print("    branch ");
    print_text(branch, "hash", "  from event ");
    print_json(branch, "firstSeq", "");
    if (is_true(branch, "here")) {
        gs_print(", applied here: ");
        print_json(branch, "eventsHere", " events");
    }
    if (is_true(branch, "alone")) {
        gs_print(", no region has the other branch");
    }
    if (gs_map_get(branch, "heldBy").length > 0) {
        gs_print(", applied by ");
        print_text(branch, "heldBy", "");
    }
    gs_print("\n");
}

static void print_waiting(struct gs_slice waiting) {
    gs_print("    waiting for this branch: ");
    print_json(waiting, "batches", " batches from ");
    print_text(waiting, "region", "\n");
}

static void print_decision(struct gs_slice decision) {
    gs_print("    decided in ");
    print_text(decision, "region", " at ");
    print_text(decision, "decidedAt", ": keep ");
    print_text(decision, "keep", ", ");
    print_text(decision, "others", " the others ");
    print_text(decision, "importer", "\n");
}

static void print_fork(struct gs_slice fork) {
    print_text(fork, "region", "  origin ");
    print_text(fork, "origin", "  ");
    print_text(fork, "state", "");
    if (is_true(fork, "located")) {
        gs_print("  histories diverge after event ");
        print_json(fork, "pointSeq", "");
    }
    gs_print("\n");
    each(fork, "branches", print_branch);
    each(fork, "waiting", print_waiting);
    each(fork, "decisions", print_decision);
}

static void print_member(struct gs_slice map, const char *name, const char *label) {
    if (gs_map_get(map, name).length > 0) {
        gs_print("%s", label);
        print_json(map, name, "\n");
    }
}

static void print_change(struct gs_slice change) {
    gs_print("        ");
    print_text(change, "aggregateType", "/");
    print_text(change, "aggregateId", " ");
    print_json(change, "ops", "\n");
    print_member(change, "once", "            once: ");
    print_member(change, "timers", "            timers: ");
}

static void print_refused(struct gs_slice refused) {
    gs_print("    %s: event ", is_true(refused, "copy") ? "lost in another region" : "not imported");
    print_json(refused, "seq", " of ");
    print_text(refused, "region", ": ");
    print_text(refused, "detail", "\n");
    if (is_true(refused, "pending")) {
        gs_print("        the node keeps trying to import it: do not repeat it\n");
    }
    if (gs_map_get(refused, "changes").length == 0) {
        return;
    }
    gs_print("        ");
    print_text(refused, "eventId", "  ");
    print_text(refused, "timestamp", "  ");
    print_text(refused, "eventType", " by ");
    print_text(refused, "actor", is_true(refused, "retried") ? "  (the client has repeated it)\n" : "\n");
    print_member(refused, "repeatKey", "        repeatKey: ");
    print_member(refused, "data", "        data: ");
    print_member(refused, "metadata", "        metadata: ");
    each(refused, "changes", print_change);
}

static void print_all(struct gs_slice answer) {
    struct gs_slice imports = gs_map_get(answer, "imports");
    each(answer, "items", print_fork);
    gs_print("events imported in this region: ");
    print_json(imports, "written", ", waiting: ");
    print_json(imports, "waiting", "\n");
    each(imports, "refused", print_refused);
    const struct gs_slice total = gs_map_get(imports, "refusedCount");
    struct gs_reader reader;
    gs_reader_init(&reader, total.bytes, total.length);
    if (gs_read_uint(&reader) > PAGE_ENTRIES) {
        print_json(imports, "refusedCount", " were not imported in total; --offset lists them 1,000 at a time\n");
    }
}

static void write_member(const char *name, const char *text, struct gs_buffer *out) {
    if (text != NULL) {
        gs_json_text(out, name, text);
    }
}

/* One call; the answer is printed, as JSON if that is wanted. If an older node rejects a parameter of `path`,
 * `older_path` is used instead, unless it is NULL. */
static int call(struct gs_shards *shards, const char *method, const char *path, const char *older_path,
                struct gs_slice body, bool json, void (*print)(struct gs_slice)) {
    struct gs_http_answer answer = {0};
    struct gs_buffer value = {0};
    struct gs_problem problem = {0};
    int status = gs_shards_select_one(shards);
    if (status != 0) {
        return status;
    }
    struct gs_http_client *client = gs_http_client_new(shards->url, shards->token);
    gs_http_client_name_shard(client, shards->current);
    int error = client != NULL ? gs_http_client_call(client, method, path, body, NULL, &answer, &problem)
                               : gs_problem_set(&problem, GS_ENOMEM, "", "out of memory");
    if (error == 0 && answer.status == 400 && older_path != NULL) {
        gs_buffer_close(&answer.body);
        error = gs_http_client_call(client, method, older_path, body, NULL, &answer, &problem);
    }
    if (error != 0) {
        status = gs_cli_fail("forks", "%s: %s", shards->url, problem.detail);
    } else if (answer.status != 200) {
        status = gs_cli_fail("forks", "%s returned %ld: %.*s", shards->url, answer.status, (int)answer.body.length,
                             (const char *)answer.body.bytes);
    } else if (json) {
        gs_print("%.*s\n", (int)answer.body.length, (const char *)answer.body.bytes);
    } else if (gs_json_parse((const char *)answer.body.bytes, answer.body.length, ANSWER_DEPTH, &value, &problem) !=
               0) {
        status = gs_cli_fail("forks", "%s returned invalid JSON", shards->url);
    } else {
        print(gs_slice_make(value.bytes, value.length));
    }
    gs_http_client_free(client);
    gs_buffer_close(&answer.body);
    gs_buffer_close(&value);
    return status;
}

static void print_decided(struct gs_slice decided) {
    print_text(decided, "origin", ": ");
    print_text(decided, "keep", " is kept; the other branches: ");
    print_text(decided, "others", " ");
    print_text(decided, "importer", "\n");
}

static int decide(struct gs_shards *shards, const char *origin, const struct choice *choice, bool json) {
    char path[PATH_MAX_BYTES];
    struct gs_buffer body = {0};
    if (strlen(origin) != 2 * 16 || strspn(origin, "0123456789abcdef") != strlen(origin)) {
        return gs_cli_usage(
            "forks", "%s is not an origin; expected 32 hexadecimal digits, as printed by `globalstate forks`", origin);
    }
    if (choice->others == NULL || choice->reason == NULL) {
        return gs_cli_usage("forks", "decide requires --others import|drop and --reason TEXT");
    }
    snprintf(path, sizeof path, "/forks/%s/decide", origin);
    gs_buffer_text(&body, "{");
    write_member("reason", choice->reason, &body);
    write_member("others", choice->others, &body);
    write_member("keep", choice->keep, &body);
    write_member("importer", choice->importer, &body);
    gs_buffer_text(&body, "}");
    int status = body.failed != 0
                     ? gs_cli_fail("forks", "out of memory")
                     : call(shards, "POST", path, NULL, gs_slice_make(body.bytes, body.length), json, print_decided);
    gs_buffer_close(&body);
    return status;
}

/* Each member is NULL or the value of a query parameter. */
struct search {
    const char *actor, *type, *id, *offset;
};

static void add_parameter(const char *name, const char *value, struct gs_buffer *path) {
    if (value != NULL) {
        gs_buffer_printf(path, "%c%s=", path->length == strlen("/forks") ? '?' : '&', name);
        gs_percent_encode(value, path);
    }
}

/* A program may add up the JSON of all regions, so it gets other regions' entries only if it asks for them. */
static int list(struct gs_shards *shards, const struct search *search, bool json, bool all_regions) {
    struct gs_buffer path = {0};
    gs_buffer_text(&path, "/forks");
    add_parameter("actor", search->actor, &path);
    add_parameter("aggregateType", search->type, &path);
    add_parameter("aggregateId", search->id, &path);
    add_parameter("offset", search->offset, &path);
    char *older_path = all_regions || json || path.failed != 0 ? NULL : calloc(1, path.length + 1);
    if (older_path != NULL) {
        memcpy(older_path, path.bytes, path.length); /* The path has no terminator yet. */
    }
    add_parameter("allRegions", all_regions || !json ? "true" : NULL, &path);
    gs_buffer_byte(&path, 0);
    const int status = path.failed != 0 ? gs_cli_fail("forks", "out of memory")
                                        : call(shards, "GET", (const char *)path.bytes, older_path,
                                               (struct gs_slice){0}, json, print_all);
    gs_buffer_close(&path);
    free(older_path);
    return status;
}

int gs_cli_forks(int argc, char **argv) {
    const char *url = "http://127.0.0.1:8087";
    const char *token_file = NULL;
    const char *shard = NULL;
    struct choice choice = {0};
    struct search search = {0};
    const char *words[2] = {NULL, NULL};
    struct gs_option options[] = {
        {"url", &url, 1, 0, "node URL (default http://127.0.0.1:8087)"},
        {"token-file", &token_file, 1, 0, "file containing a JWT; decide requires scope admin"},
        {"keep", &choice.keep, 1, 0, "decide: hash of the branch to keep (default: the lower hash)"},
        {"others", &choice.others, 1, 0,
         "decide: import (write them again as new events) or drop the events of the other branches"},
        {"importer", &choice.importer, 1, 0, "decide: importing region (default: a region that has the branch)"},
        {"reason", &choice.reason, 1, 0, "decide: reason for the decision, recorded in the event history"},
        {"json", NULL, 1, 0, "print JSON"},
        {"all-regions", NULL, 1, 0, "with --json: also list the lost writes of other regions, as the text does"},
        {"actor", &search.actor, 1, 0, "list only the lost writes of this subject, such as player:ada"},
        {"type", &search.type, 1, 0, "list only the lost writes that change an aggregate of this type"},
        {"id", &search.id, 1, 0, "list only the lost writes that change an aggregate with this id"},
        {"offset", &search.offset, 1, 0, "number of lost writes to skip"},
        {"shard", &shard, 1, 0, GS_SHARD_HELP_ONE},
        {NULL, NULL, 0, 0, NULL},
    };
    uint32_t count = 0;
    int parsed = gs_options_parse("forks", "[decide ORIGIN --others import|drop --reason TEXT] [--url URL] …", argc,
                                  argv, options, words, 2, &count);
    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    bool decides = count == 2 && strcmp(words[0], "decide") == 0;
    if (count > 0 && !decides) {
        return gs_cli_usage("forks", "expected no arguments, or decide ORIGIN");
    }
    struct gs_buffer token = {0};
    bool json = options[6].count > 0;
    if (gs_region_token("forks", token_file, &token) != 0) {
        return 1;
    }
    struct gs_shards shards = {.command = "forks", .url = url, .token = (const char *)token.bytes, .option = shard};
    int status =
        decides ? decide(&shards, words[1], &choice, json) : list(&shards, &search, json, options[7].count > 0);
    gs_buffer_close(&token);
    return status;
}
