/* The conformance driver of the asynchronous C client. ../../README.md defines the protocol. */
#include <globalstate/client_async.h>
#include <globalstate/client_patch.h>

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#ifdef _WIN32
#include <windows.h>
#else
#include <poll.h>
#include <unistd.h>
#endif

enum { TEXT_MAX = 8192, NAME_MAX_LENGTH = 256, REGIONS_MAX = 8, SELECTORS_MAX = 64, INPUT_MAX = 1 << 16 };
enum { CURSOR_MAX = 1024, BODY_MAX = 1 << 20 };

/* A command in progress. */
struct command {
    struct command *next;
    int64_t id, task;
    char *line;
    int64_t started, finished; /* the increments of `load` */
    bool failed;
    char *failed_events; /* the ids for which the handler of `work` has failed, concatenated */
    const char *comma;   /* precedes the next value of a snapshot */
    /* With `each`, a command has one such structure for each shard. */
    struct gs_async *shard;
    uint32_t index, count;
    char cursor[CURSOR_MAX];
};

static struct gs_async *client;
static struct command *commands;
static int64_t holding; /* the worker that waits for `release` */

/* Returns the member, or NULL. The text stays valid for the next seven calls. */
static const char *text_of(const char *json, const char *pointer) {
    static char texts[8][TEXT_MAX];
    static unsigned count;
    char *text = texts[count++ % 8];
    return gs_json_find_text(json, pointer, text, TEXT_MAX) ? text : NULL;
}

static bool is(const char *json, const char *pointer, const char *wanted) {
    const char *text = text_of(json, pointer);
    return text != NULL && strcmp(text, wanted) == 0;
}

static int64_t decimal_of(const char *json, const char *pointer) {
    const char *text = text_of(json, pointer);
    return text != NULL ? strtoll(text, NULL, 10) : 0;
}

static void print_integer(const char *json, const char *pointer) {
    size_t length = 0;
    if (gs_json_find(json, pointer, &length) != NULL) {
        printf("\"%" PRId64 "\"", gs_json_find_integer(json, pointer, 0));
    } else {
        printf("null");
    }
}

static void print_value(const char *json) {
    print_integer(json, "/state/n");
}

static void print_action_reply(const char *json) {
    const char *id = text_of(json, "/eventId");
    printf("\"ok\",\"eventId\":\"%s\",\"resultGone\":%s,\"hasEvent\":%s,\"value\":", id != NULL ? id : "",
           gs_json_find_boolean(json, "/resultGone", false) ? "true" : "false",
           text_of(json, "/event/eventType") != NULL ? "true" : "false");
    print_integer(json, "/result/n");
}

/* Returns the client, or the shard client that the command names. */
static struct gs_async *client_of(const char *line) {
    int64_t shard = gs_json_find_integer(line, "/shard", -1);
    return shard >= 0 ? gs_async_shard(client, (uint32_t)shard) : client;
}

/* Returns an element of the command's `aggregates`, or NULL. */
static const char *aggregate_at(const char *line, size_t index) {
    char pointer[40];
    snprintf(pointer, sizeof pointer, "/aggregates/%zu", index);
    return text_of(line, pointer);
}

static void print_values(const char *json) {
    printf(",\"values\":[");
    for (int i = 0;; i++) {
        char pointer[40];
        size_t length = 0;
        snprintf(pointer, sizeof pointer, "/items/%d", i);
        const char *item = gs_json_find(json, pointer, &length);
        if (item == NULL) {
            break;
        }
        printf(i > 0 ? "," : "");
        print_value(item);
    }
    printf("]");
}

static void print_result(const struct command *command, int error, const struct gs_reply *reply) {
    printf("{\"id\":%" PRId64 ",\"outcome\":", command->id);
    if (error == 0 && is(command->line, "/do", "action")) {
        print_action_reply(reply->json);
    } else if (error == 0 || (error == GS_ENOTFOUND && is(command->line, "/do", "get"))) {
        printf("\"ok\",\"value\":");
        print_value(reply->json);
        if (is(command->line, "/do", "create")) {
            printf(",\"aggregate\":\"%s\"", text_of(reply->json, "/aggregateId"));
        } else if (is(command->line, "/do", "append")) {
            size_t length = 0;
            printf(",\"omitted\":%s", gs_json_find_boolean(reply->json, "/stateOmitted", false) ? "true" : "false");
            printf(",\"readable\":%s", gs_json_find(reply->json, "/state", &length) != NULL ? "true" : "false");
        } else if (is(command->line, "/do", "read")) {
            print_values(reply->json);
        } else if (is(command->line, "/do", "discover")) {
            printf(",\"shards\":%" PRIu32, gs_async_shard_count(client));
        } else if (is(command->line, "/do", "me")) {
            printf(",\"me\":%.*s", (int)strcspn(reply->json, "\n"), reply->json);
        }
    } else if (error == GS_EUNCERTAIN) {
        printf("\"uncertain\",\"key\":\"%s\"", reply->key);
    } else if (error == GS_ENOANSWER || error == GS_ECANCELED) {
        printf(error == GS_ENOANSWER ? "\"not_sent\"" : "\"canceled\"");
    } else {
        printf("\"rejected\",\"status\":%ld,\"code\":\"%s\"", reply->status, reply->code);
        const char *reason = text_of(reply->json, "/reason");
        printf(",\"reason\":\"%s\"", reason != NULL ? reason : "");
    }
    printf("}\n");
}

static void forget(struct command *command) {
    struct command **link = &commands;
    while (*link != NULL && *link != command) {
        link = &(*link)->next;
    }
    *link = command->next;
    free(command->line);
    free(command->failed_events);
    free(command);
}

static void on_done(void *context, int error, const struct gs_reply *reply) {
    print_result(context, error, reply);
    forget(context);
}

static int64_t check(int64_t result) {
    if (result < 0) {
        fprintf(stderr, "driver: %s\n", gs_client_strerror((int)result));
        exit(1);
    }
    return result;
}

static struct command *new_command(const char *line) {
    struct command *command = calloc(1, sizeof *command);
    if (command == NULL || (command->line = strdup(line)) == NULL) {
        exit(1);
    }
    command->id = gs_json_find_integer(line, "/id", 0);
    command->next = commands;
    commands = command;
    return command;
}

static void start_parts(const char *line, uint32_t index, uint32_t count, const char *cursor);

/* Follows a split as the client's README describes. The first error, or else the last part, gives the result. */
static void on_part_done(void *context, int error, const struct gs_reply *reply) {
    struct command *part = context;
    if (part->count > 0 && !part->failed && strcmp(reply->code, "shard_required") == 0 &&
        gs_async_shard(client, part->index) != part->shard) {
        start_parts(part->line, part->index, part->count, part->cursor);
        error = 0;
    }
    bool has_result = !part->failed;
    for (struct command *other = commands; other != NULL; other = other->next) {
        if (other != part && other->id == part->id && error == 0) {
            has_result = false;
        } else if (other != part && other->id == part->id) {
            other->failed = true;
            gs_async_cancel(client, other->task);
        }
    }
    if (has_result) {
        print_result(part, error, reply);
    }
    forget(part);
}

static void open_client(const char *line) {
    static char texts[2][REGIONS_MAX][NAME_MAX_LENGTH];
    const char *urls[2][REGIONS_MAX + 1] = {{NULL}};
    for (int i = 0; i < 2 * REGIONS_MAX; i++) {
        char pointer[40], *text = texts[i % 2][i / 2];
        snprintf(pointer, sizeof pointer, "/regions/%d/%s", i / 2, i % 2 == 0 ? "url" : "stream");
        urls[i % 2][i / 2] = gs_json_find_text(line, pointer, text, NAME_MAX_LENGTH) ? text : NULL;
    }
    size_t length = 0;
    const char *websocket = gs_json_find(line, "/webSocket", &length);
    const struct gs_async_options options = {.regions = urls[0],
                                             .streams = urls[1],
                                             .ca_file = getenv("SSL_CERT_FILE"),
                                             .token = text_of(line, "/token"),
                                             .timeout_ms = (uint32_t)gs_json_find_integer(line, "/timeoutMs", 0),
                                             .http_only = websocket != NULL && *websocket == 'f',
                                             .shards = gs_json_find_boolean(line, "/autoShards", false)
                                                           ? GS_CLIENT_SHARDS_AUTO
                                                           : (uint32_t)gs_json_find_integer(line, "/shards", 0)};
    client = gs_async_new(&options);
    check(client != NULL ? 0 : GS_EINVAL);
}

static int64_t write_field(struct command *command) {
    const char *line = command->line;
    struct gs_patch *patch = gs_patch_new();
    char path[2 * TEXT_MAX + 16];
    if (is(line, "/do", "set")) {
        gs_patch_set(patch, "/n", gs_of_integer(decimal_of(line, "/value")));
    } else if (is(line, "/do", "append")) {
        gs_patch_append(patch, "/log", gs_of_integer(1), 0);
    } else if (text_of(line, "/once") != NULL) {
        gs_patch_increment_once(patch, "/n", decimal_of(line, "/by"), text_of(line, "/once"));
    } else {
        gs_patch_increment(patch, "/n", decimal_of(line, "/by"));
    }
    snprintf(path, sizeof path, "/state/%s/%s", text_of(line, "/type"), text_of(line, "/aggregate"));
    const char *const claim = gs_json_find_boolean(line, "/claim", false) ? GS_CLIENT_CLAIM_HOME : NULL;
    const char *const other = gs_json_find_boolean(line, "/returnState", false) ? GS_CLIENT_RETURN_STATE : claim;
    const char *const headers[] = {gs_json_find_boolean(line, "/borrow", false) ? GS_CLIENT_BORROW_HOME : other, NULL};
    const struct gs_request request = {"PATCH", path, gs_patch_json(patch), text_of(line, "/key"), headers};
    int64_t task = gs_async_send(client_of(line), &request, on_done, command);
    gs_patch_free(patch);
    return task;
}

static int64_t create(struct command *command) {
    const char *line = command->line, *prefix = text_of(line, "/prefix");
    char path[2 * TEXT_MAX + 16], state[40];
    snprintf(path, sizeof path, "/state/%s%s%s", text_of(line, "/type"), prefix != NULL ? "?prefix=" : "",
             prefix != NULL ? prefix : "");
    snprintf(state, sizeof state, "{\"n\":%" PRId64 "}", decimal_of(line, "/value"));
    const struct gs_request request = {"POST", path, state, text_of(line, "/key"), NULL};
    return gs_async_send(client_of(line), &request, on_done, command);
}

static int64_t call_action(struct command *command) {
    const char *line = command->line, *type = text_of(line, "/type");
    char args[2 * TEXT_MAX + 64];
    if (type != NULL) {
        snprintf(args, sizeof args, "{\"type\":\"%s\",\"id\":\"%s\",\"by\":%" PRId64 "}", type,
                 text_of(line, "/aggregate"), decimal_of(line, "/by"));
    }
    const struct gs_client_action action = {.name = text_of(line, "/name"),
                                            .args = type != NULL ? args : NULL,
                                            .player = text_of(line, "/player"),
                                            .key = text_of(line, "/key"),
                                            .dry_run = gs_json_find_boolean(line, "/dryRun", false)};
    return gs_async_call_action(client_of(line), &action, on_done, command);
}

static void append(char body[BODY_MAX], const char *format, ...) {
    size_t length = strlen(body);
    va_list arguments;
    va_start(arguments, format);
    int count = vsnprintf(body + length, BODY_MAX - length, format, arguments);
    va_end(arguments);
    check((size_t)count < BODY_MAX - length ? 0 : GS_ETOOBIG);
}

/* Runs `read` or `event`. */
static int64_t send_several(struct command *command) {
    const char *line = command->line;
    size_t size = 0;
    const char *batch = gs_json_find(line, "/batch", &size);
    bool reads = is(line, "/do", "read"), is_batch = batch != NULL && *batch == 't';
    static char body[BODY_MAX];
    body[0] = '\0';
    append(body, reads ? "{\"aggregates\":[" : is_batch ? "{\"events\":[" : "{\"eventType\":\"test\",\"changes\":[");
    for (size_t i = 0; aggregate_at(line, i) != NULL; i++) {
        append(body, "%s{%s", i > 0 ? "," : "", is_batch ? "\"eventType\":\"test\"," : "");
        append(body, reads ? "\"type\":\"%s\",\"id\":\"%s\"" : "\"aggregateType\":\"%s\",\"aggregateId\":\"%s\"",
               text_of(line, "/type"), aggregate_at(line, i));
        if (!reads) {
            append(body, ",\"ops\":[{\"op\":\"increment\",\"path\":\"/n\",\"by\":%" PRId64 "}]",
                   decimal_of(line, "/by"));
        }
        append(body, "}");
    }
    append(body, "]}");
    const struct gs_request read = {.method = "POST", .path = "/state/read", .body = body};
    return reads ? gs_async_send(client, &read, on_done, command)
                 : gs_async_post_events(client, body, on_done, command);
}

static void on_read_for_copy(void *context, int error, const struct gs_reply *reply) {
    struct command *command = context;
    size_t length = 0;
    const char *found = gs_json_find(reply->json, "/state", &length);
    if (error != 0 || found == NULL) {
        on_done(context, error, reply);
        return;
    }
    char *state = calloc(1, length + 1);
    if (state == NULL) {
        exit(1);
    }
    memcpy(state, found, length);
    check(gs_async_put_state(client, text_of(command->line, "/type"), text_of(command->line, "/to"), state, on_done,
                             command));
    free(state);
}

static void on_loaded(void *context, int error, const struct gs_reply *reply);

static void load_one(struct command *command) {
    char id[32];
    snprintf(id, sizeof id, "a%" PRId64, command->started++ % gs_json_find_integer(command->line, "/aggregates", 1));
    struct gs_patch *patch = gs_patch_new();
    gs_patch_increment(patch, "/n", 1);
    check(gs_async_patch_state(client, text_of(command->line, "/type"), id, gs_patch_json(patch), on_loaded, command));
    gs_patch_free(patch);
}

static void on_loaded(void *context, int error, const struct gs_reply *reply) {
    struct command *command = context;
    command->finished++;
    if (error != 0 && !command->failed) {
        command->failed = true;
        print_result(command, error, reply);
    }
    if (!command->failed && command->started < gs_json_find_integer(command->line, "/count", 0)) {
        load_one(command);
    } else if (command->finished == command->started && command->failed) {
        forget(command);
    } else if (command->finished == command->started) {
        on_done(command, 0, reply);
    }
}

static void print_item(void *context, const char *json) {
    struct command *command = context;
    printf("%s\"%s\":", command->comma, text_of(json, "/aggregateId"));
    print_value(json);
    command->comma = ",";
}

static void on_update(void *context, const struct gs_update *update) {
    struct command *command = context;
    snprintf(command->cursor, CURSOR_MAX, "%s", update->cursor);
    printf("{\"id\":%" PRId64 ",\"cursor\":\"%s\",\"event\":", command->id, update->cursor);
    if (update->kind == GS_UPDATE_SNAPSHOT) {
        printf("\"snapshot\",\"values\":{");
        command->comma = "";
        gs_async_each_state(client, update->query, print_item, command);
        printf("}}\n");
    } else if (update->kind == GS_UPDATE_CHANGE) {
        printf("\"change\",\"aggregate\":\"%s\",\"merged\":%" PRId64 ",\"value\":", update->id,
               gs_json_find_integer(update->json, "/merged", -1));
        print_value(update->json);
        printf(",\"eventIds\":[");
        for (int i = 0;; i++) {
            char pointer[40];
            snprintf(pointer, sizeof pointer, "/events/%d/eventId", i);
            const char *id = text_of(update->json, pointer);
            if (id == NULL) {
                break;
            }
            printf("%s\"%s\"", i > 0 ? "," : "", id);
        }
        printf("]}\n");
    } else {
        printf("\"reset\"}\n");
    }
}

static int64_t watch(struct command *command) {
    static char ids[SELECTORS_MAX][NAME_MAX_LENGTH];
    const char *line = command->line;
    struct gs_selector selectors[SELECTORS_MAX] = {{0}};
    size_t count = 0;
    for (; count < SELECTORS_MAX && aggregate_at(line, count) != NULL; count++) {
        snprintf(ids[count], sizeof ids[count], "%s", aggregate_at(line, count));
        selectors[count].id = ids[count];
    }
    const char *type = text_of(line, "/type");
    for (size_t i = 0; i < SELECTORS_MAX; i++) {
        selectors[i].type = type;
    }
    const struct gs_watch_options options = {.aggregates = selectors,
                                             .aggregate_count = count > 0 ? count : 1,
                                             .content = text_of(line, "/content"),
                                             .since = command->cursor[0] != '\0' ? command->cursor : NULL,
                                             .update = on_update};
    return gs_async_watch(command->shard, &options, on_part_done, command);
}

static void run_part(struct command *part);

static void on_page(void *context, int error, const struct gs_reply *reply) {
    struct command *part = context;
    bool has_next = error == 0 && gs_json_find_text(reply->json, "/next", part->cursor, CURSOR_MAX);
    if (error == 0) {
        printf("{\"id\":%" PRId64 ",\"event\":\"page\",\"page\":%.*s,", part->id, (int)strcspn(reply->json, "\n"),
               reply->json);
        printf("\"position\":{\"index\":%" PRIu32 ",\"count\":%" PRIu32 ",\"cursor\":\"%s\"}}\n", part->index,
               part->count, part->cursor);
    }
    if (has_next && !part->failed && text_of(part->line, "/cursorName") != NULL) {
        run_part(part);
    } else {
        on_part_done(part, error, reply);
    }
}

static int64_t request_page(struct command *part) {
    const char *line = part->line;
    char path[3 * TEXT_MAX];
    int length = snprintf(path, TEXT_MAX, "%s", text_of(line, "/path"));
    if (part->cursor[0] != '\0') {
        snprintf(path + length, sizeof path - TEXT_MAX, "&%s=%s", text_of(line, "/cursorName"), part->cursor);
    }
    const struct gs_request request = {
        .method = text_of(line, "/method"), .path = path, .body = text_of(line, "/body")};
    return gs_async_send(part->shard, &request, on_page, part);
}

static void run_part(struct command *part) {
    part->task = check(is(part->line, "/do", "listen") ? watch(part) : request_page(part));
}

/* Takes the last saved cursor of the part's shard, or else of its nearest predecessor among `nearest` or more shards.
 */
static void restore_cursor(struct command *part, int64_t nearest) {
    for (int i = 0;; i++) {
        char pointer[40];
        snprintf(pointer, sizeof pointer, "/saved/%d", i);
        const char *saved = gs_json_find(part->line, pointer, &(size_t){0});
        if (saved == NULL) {
            return;
        }
        int64_t count = gs_json_find_integer(saved, "/count", 0);
        if (count >= nearest && part->count % count == 0 &&
            part->index % count == gs_json_find_integer(saved, "/index", 0)) {
            gs_json_find_text(saved, "/cursor", part->cursor, CURSOR_MAX);
            nearest = count;
        }
    }
}

static void start_parts(const char *line, uint32_t index, uint32_t count, const char *cursor) {
    for (uint32_t i = index; i < gs_async_shard_count(client); i += count) {
        struct command *part = new_command(line);
        part->shard = gs_async_shard(client, i);
        part->index = i;
        part->count = gs_async_shard_count(client);
        snprintf(part->cursor, CURSOR_MAX, "%s", cursor);
        restore_cursor(part, cursor[0] != '\0' ? count + 1 : 1);
        run_part(part);
    }
}

static enum gs_work_result handle(void *context, const char *event) {
    struct command *command = context;
    const char *before = command->failed_events != NULL ? command->failed_events : "";
    char id[NAME_MAX_LENGTH], quoted[NAME_MAX_LENGTH + 2];
    gs_json_find_text(event, "/eventId", id, sizeof id);
    snprintf(quoted, sizeof quoted, "\"%s\"", id);
    bool fails = is(event, "/eventType", "fail") && strstr(before, quoted) == NULL;
    if (fails) {
        size_t size = strlen(before) + sizeof quoted;
        char *longer = malloc(size);
        if (longer == NULL) {
            exit(1);
        }
        snprintf(longer, size, "%s%s", before, quoted);
        free(command->failed_events);
        command->failed_events = longer;
    }
    printf("{\"id\":%" PRId64 ",\"event\":\"handled\",\"eventId\":%s,\"failed\":%s}\n", command->id, quoted,
           fails ? "true" : "false");
    if (gs_json_find_boolean(command->line, "/holds", false) || is(event, "/eventType", "hold")) {
        holding = command->task;
        return GS_WORK_PENDING;
    }
    return fails ? GS_WORK_FAILED : GS_WORK_DONE;
}

static void on_work_error(void *context, int error, const struct gs_reply *reply) {
    const struct command *command = context;
    (void)error;
    if (reply->status >= 400) { /* no case has a detail that needs escapes */
        printf("{\"id\":%" PRId64 ",\"event\":\"error\",\"code\":\"%s\",\"detail\":\"%s\"}\n", command->id, reply->code,
               reply->detail);
    }
}

/* Runs a command that has its result at once. Returns false for other commands. */
static bool run_immediate(const char *line) {
    if (is(line, "/do", "open")) {
        open_client(line);
    } else if (is(line, "/do", "token")) {
        check(gs_async_set_token(client, text_of(line, "/token")));
    } else if (is(line, "/do", "cancel")) {
        for (const struct command *command = commands; command != NULL; command = command->next) {
            if (command->id == gs_json_find_integer(line, "/call", -1)) {
                gs_async_cancel(client, command->task);
            }
        }
    } else if (is(line, "/do", "release")) {
        gs_async_finish_event(client, holding, true);
    } else if (is(line, "/do", "shardOf")) {
        printf("{\"id\":%" PRId64 ",\"outcome\":\"ok\",\"shard\":%" PRIu32 "}\n", gs_json_find_integer(line, "/id", 0),
               gs_async_shard_of(client, text_of(line, "/aggregate")));
        return true;
    } else if (is(line, "/do", "playerId")) {
        char id[GS_CLIENT_PLAYER_ID_SIZE];
        check(gs_client_player_id(text_of(line, "/subject"), id));
        printf("{\"id\":%" PRId64 ",\"outcome\":\"ok\",\"playerId\":\"%s\"}\n", gs_json_find_integer(line, "/id", 0),
               id);
        return true;
    } else if (!is(line, "/do", "causal")) {
        return false;
    } else if (text_of(line, "/token") != NULL) {
        check(gs_async_add_causal_token(client_of(line), text_of(line, "/token")));
    }
    printf("{\"id\":%" PRId64 ",\"outcome\":\"ok\",\"token\":\"%s\"}\n", gs_json_find_integer(line, "/id", 0),
           gs_async_causal_token(client_of(line)));
    return true;
}

static void start(const char *line) {
    if (gs_json_find_boolean(line, "/each", false)) {
        start_parts(line, 0, 1, "");
        return;
    }
    struct command *command = new_command(line);
    if (is(line, "/do", "get") || is(line, "/do", "copy")) {
        gs_done_callback *done = is(line, "/do", "get") ? on_done : on_read_for_copy;
        command->task = check(
            gs_async_get_state(client_of(line), text_of(line, "/type"), text_of(line, "/aggregate"), done, command));
    } else if (is(line, "/do", "discover")) {
        command->task = check(gs_async_discover_shards(client, on_done, command));
    } else if (is(line, "/do", "me")) {
        command->task = check(gs_async_get_me(client, on_done, command));
    } else if (is(line, "/do", "action")) {
        command->task = check(call_action(command));
    } else if (is(line, "/do", "listen") || is(line, "/do", "request")) {
        command->shard = client_of(line);
        gs_json_find_text(line, "/since", command->cursor, CURSOR_MAX);
        run_part(command);
    } else if (is(line, "/do", "create")) {
        command->task = check(create(command));
    } else if (is(line, "/do", "read") || is(line, "/do", "event")) {
        command->task = check(send_several(command));
    } else if (is(line, "/do", "work")) {
        const struct gs_work_options options = {
            .subscription = text_of(line, "/subscription"), .handle = handle, .on_error = on_work_error};
        command->task = check(gs_async_work(client_of(line), &options, on_done, command));
    } else if (is(line, "/do", "load")) {
        while (command->started < gs_json_find_integer(line, "/concurrency", 1) &&
               command->started < gs_json_find_integer(line, "/count", 0)) {
            load_one(command);
        }
    } else {
        command->task = check(write_field(command));
    }
}

/* read_input returns the number of bytes read, 0 at the end of the input, or -1 if nothing has arrived. */
#ifdef _WIN32
static char chunk[INPUT_MAX];
static DWORD chunk_length;

static DWORD WINAPI read_chunk(void *size) {
    if (!ReadFile(GetStdHandle(STD_INPUT_HANDLE), chunk, (DWORD)(uintptr_t)size, &chunk_length, NULL) &&
        GetLastError() != ERROR_BROKEN_PIPE) {
        fprintf(stderr, "driver: reading the input failed with the error %lu\n", GetLastError());
        exit(1);
    }
    return 0;
}

/* Windows cannot poll an inherited pipe, so a thread does each blocking read. */
static ptrdiff_t read_input(char *bytes, size_t size, bool waits) {
    static HANDLE reader;
    if (reader == NULL) {
        reader = CreateThread(NULL, 0, read_chunk, (void *)size, 0, NULL);
        check(reader != NULL ? 0 : GS_ENOMEM);
    }
    if (WaitForSingleObject(reader, waits ? INFINITE : 0) != WAIT_OBJECT_0) {
        return -1;
    }
    CloseHandle(reader);
    reader = NULL;
    memcpy(bytes, chunk, chunk_length);
    return (ptrdiff_t)chunk_length;
}
#else
static ptrdiff_t read_input(char *bytes, size_t size, bool waits) {
    struct pollfd wait = {.fd = STDIN_FILENO, .events = POLLIN};
    if (poll(&wait, 1, waits ? -1 : 0) <= 0) {
        return -1;
    }
    ssize_t count = read(STDIN_FILENO, bytes, size);
    return count > 0 ? count : 0;
}
#endif

/* Runs the complete lines that have arrived. Returns false at the end of the input. */
static bool read_commands(void) {
    static char input[INPUT_MAX];
    static size_t length;
    ptrdiff_t count = read_input(input + length, sizeof input - length, client == NULL);
    length += count > 0 ? (size_t)count : 0;
    for (char *end; (end = memchr(input, '\n', length)) != NULL;) {
        *end = '\0';
        if (!run_immediate(input)) {
            start(input);
        }
        length -= (size_t)(end + 1 - input);
        memmove(input, end + 1, length);
    }
    return count != 0;
}

int main(void) {
    while (read_commands()) {
        if (client != NULL) {
            gs_async_poll(client);
            fflush(stdout);
            gs_async_wait(client, 3);
        }
    }
    gs_async_free(client);
    while (commands != NULL) {
        forget(commands);
    }
    return 0;
}
