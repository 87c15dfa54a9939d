#include "node/cli/import_export/import_send.h"

#include "node/base/clock.h"
#include "node/cli/import_export/import_play.h"
#include "node/cli/refusals.h"
#include "node/cli/request.h"
#include "node/cli/sender.h"
#include "node/cli/show.h"

#include <globalstate/json_document.h>
#include <globalstate/json_response.h>

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CONNECTIONS = 4, BATCH_ROWS = 500, BATCH_BYTES = 768 * 1024, PATH_SIZE = 512 };
enum { PAUSE_MS_MIN = 25, PAUSE_MS_MAX = 2000, PATIENCE_MS = 60000 };

struct batch {
    struct gs_import_sender *sender;
    struct gs_sender_connection *connection;
    struct gs_shard shard;
    size_t bytes;
    uint32_t count;
    struct gs_import_row rows[BATCH_ROWS];
};

struct gs_import_sender {
    struct gs_import_task task;
    struct gs_sender *queue;
    struct batch *open[GS_SHARDS_MAX];
    _Atomic bool has_given_up; /* a row has used up its time, so other rows do not wait for the same cause */
    pthread_mutex_t lock;      /* guards `failure` and the calls of `report` */
    struct gs_import_failure failure;
};

static uint64_t failed_shards(struct gs_import_sender *sender) {
    pthread_mutex_lock(&sender->lock);
    const uint64_t shards = sender->failure.shards;
    pthread_mutex_unlock(&sender->lock);
    return shards;
}

static void finish(struct gs_import_sender *sender, struct gs_import_row *row) {
    pthread_mutex_lock(&sender->lock);
    if (row->outcome != GS_IMPORT_PENDING) {
        sender->task.report(sender->task.context, row);
    }
    pthread_mutex_unlock(&sender->lock);
    gs_buffer_close(&row->ops);
    gs_buffer_close(&row->unsets);
    gs_buffer_close(&row->names);
    gs_import_difference_close(&row->difference);
}

/* Returns the error of the last response, which has an unexpected status. */
static int fail(const struct batch *batch) {
    char why[GS_PROBLEM_DETAIL_MAX];
    gs_http_answer_refusal(&batch->connection->answer, why, sizeof why);
    return gs_problem_set(&batch->connection->problem, GS_EIO, "", "%s returned %s", batch->sender->task.shards->url,
                          why);
}

/* Reads with retries. `value` receives a response with status 200. `body` is empty for a GET. */
static int fetch(const struct batch *batch, const char *path, struct gs_slice body, struct gs_buffer *value) {
    struct gs_sender_connection *connection = batch->connection;
    const struct gs_sender_request request = {
        .method = body.length > 0 ? "POST" : "GET", .path = path, .body = body, .shard = batch->shard};
    const int error = gs_sender_send(connection, &request);
    value->length = 0;
    return error != 0 || connection->answer.status != 200
               ? error
               : gs_json_parse_response(gs_contents_of(&connection->answer.body), value, &connection->problem);
}

/* Skips the row if play has changed its aggregate. `*version` is that of the compared state, or 0 if there is none. It
 * becomes the version that the write must find. The operations of imports are long, and rarely needed. */
static int check_play(const struct batch *batch, struct gs_import_row *row, bool exists, bool has_ops,
                      uint64_t *version) {
    struct gs_import_play play = {.exists = exists, .has_ops = has_ops};
    struct gs_buffer page = {};
    char cursor[32] = "";
    int error = 0;
    while (error == 0 && !play.is_decided) {
        char path[PATH_SIZE];
        (void)snprintf(path, sizeof path, "/events/%s/%s?order=desc%s&limit=%s%s", batch->sender->task.type, row->id,
                       has_ops ? "" : "&ops=false", cursor[0] != '\0' ? "100&cursor=" : "4", cursor);
        error = fetch(batch, path, (struct gs_slice){}, &page);
        const long status = batch->connection->answer.status;
        if (error == 0 && status == 200) {
            gs_import_play_see(&play, gs_contents_of(&page));
            gs_show_text(gs_contents_of(&page), "next", cursor, sizeof cursor);
        } else if (error == 0 && status / 100 == 4 && status != 401 && status != 429) {
            const bool is_new = !exists && !row->had_conflict && status != 410;
            play.is_decided = true;
            (void)snprintf(play.found, sizeof play.found, "%s",
                           is_new          ? ""
                           : status == 403 ? "the token lacks the scope events:read, so play may have changed it"
                                           : "it has no history, so play may have changed it");
        } else if (error == 0) {
            error = fail(batch);
        }
    }
    if (error == 0 && play.found[0] != '\0' && !has_ops) {
        error = check_play(batch, row, exists, true, version);
    } else if (play.found[0] != '\0') {
        row->outcome = GS_IMPORT_SKIPPED;
        memcpy(row->why, play.found, sizeof row->why);
    } else {
        *version = !exists || play.version < *version ? play.version : *version;
    }
    gs_import_play_close(&play);
    gs_buffer_close(&page);
    return error;
}

/* Only a list returns used names. The aggregate's own id is the first with that prefix. */
static int compare_names(const struct batch *batch, struct gs_import_row *row) {
    char path[PATH_SIZE];
    struct gs_buffer page = {};
    struct gs_buffer names = {};
    (void)snprintf(path, sizeof path, "/state/%s?prefix=%s&limit=1&outline=1&usedNames=true", batch->sender->task.type,
                   row->id);
    const int error = fetch(batch, path, (struct gs_slice){}, &page);
    struct gs_items first = gs_show_items(gs_contents_of(&page), "usedNames");
    (void)gs_json_parse_response(gs_contents_of(&row->names), &names, nullptr);
    if (!gs_items_next(&first) || gs_slice_compare(first.value, gs_contents_of(&names)) != 0) {
        gs_import_difference_note(&row->difference, gs_characters_of("usedNames"), gs_contents_of(&names), first.value);
    }
    gs_buffer_close(&page);
    gs_buffer_close(&names);
    return error;
}

static int compare(const struct batch *batch, struct gs_import_row *row, struct gs_slice item) {
    struct gs_problem problem = {};
    struct gs_buffer ops = {};
    gs_buffer_byte(&ops, '[');
    gs_buffer_append(&ops, row->ops.bytes, row->ops.length);
    gs_buffer_text(&ops, row->ops.length > 0 && row->unsets.length > 0 ? "," : "");
    gs_buffer_append(&ops, row->unsets.bytes, row->unsets.length);
    gs_buffer_byte(&ops, ']');
    if (gs_import_compare(batch->sender->task.schema, gs_contents_of(&ops), item, &row->difference, &problem) != 0) {
        row->outcome = GS_IMPORT_REJECTED;
        memcpy(row->why, problem.detail, sizeof row->why);
    }
    gs_buffer_close(&ops);
    return row->names.length > 0 && row->difference.field.length == 0 ? compare_names(batch, row) : 0;
}

static void write_event(const struct gs_import_task *task, const struct gs_import_row *row, uint64_t version,
                        struct gs_buffer *out) {
    const struct gs_buffer *ops = row->sent == GS_IMPORT_DIFFERENT ? &row->difference.ops : &row->ops;
    gs_json_object(out, nullptr);
    gs_json_text(out, "aggregateType", task->type);
    gs_json_text(out, "aggregateId", row->id);
    gs_json_text(out, "eventType", task->event_type);
    if (!task->overwrites_play) {
        gs_json_uint(out, "expectedVersion", version);
    }
    if (row->home[0] != '\0') {
        gs_json_text(out, "home", row->home);
    }
    if (row->names.length > 0) {
        gs_json_raw(out, "usedNames", gs_contents_of(&row->names));
    }
    gs_json_array(out, "ops");
    gs_buffer_append(out, ops->bytes, ops->length - (ops != &row->ops && ops->length > 0)); /* without the last comma */
    gs_json_end_array(out);
    gs_json_end_object(out);
}

/* Gives the row its outcome, or appends its event to `events`. `item` is its aggregate, or null. */
static int examine(const struct batch *batch, struct gs_import_row *row, struct gs_slice item,
                   struct gs_buffer *events) {
    const struct gs_import_task *task = &batch->sender->task;
    const bool exists = gs_value_kind(item) == GS_KIND_MAP;
    gs_import_difference_close(&row->difference);
    row->difference = (struct gs_import_difference){};
    /* A new row is compared only if all its values may be null, and then creates an empty aggregate. */
    const bool compares =
        exists || (row->names.length == 0 && row->ops.length >= strlen("null}") &&
                   memcmp(row->ops.bytes + row->ops.length - strlen("null}"), "null}", strlen("null}")) == 0);
    int error = compares && row->line > 0 ? compare(batch, row, item) : 0;
    const bool is_blank = !exists && row->line > 0 && row->names.length == 0 && row->difference.field.length == 0 &&
                          (compares || (row->ops.length == 0 && row->unsets.length > 0 && task->empty_is_null));
    if (is_blank) {
        row->ops.length = row->unsets.length = 0;
        gs_buffer_text(&row->ops, "{\"op\":\"set\",\"path\":\"\",\"value\":{}}");
    }
    const bool differs = row->line == 0          ? exists
                         : compares && !is_blank ? row->difference.field.length > 0
                                                 : row->ops.length + row->names.length > 0;
    row->difference.field.length = exists ? row->difference.field.length : 0;
    const struct gs_slice home = gs_map_get(gs_map_get(item, "home"), "region");
    const bool moves = exists && row->home[0] != '\0' && !gs_slice_is(gs_item_text(home), row->home);
    if (error != 0 || row->outcome != GS_IMPORT_PENDING) {
        return error;
    }
    /* A write finds out by its condition whether an aggregate has existed before. */
    uint64_t version = gs_show_number(item, "version");
    if ((differs || moves) && !task->overwrites_play && (exists || task->is_dry || row->had_conflict)) {
        error = check_play(batch, row, exists, !exists, &version);
    }
    if (!differs && (!moves || row->outcome == GS_IMPORT_SKIPPED)) { /* a home that has followed play stays */
        row->outcome = row->sent != GS_IMPORT_PENDING ? row->sent : exists ? GS_IMPORT_EQUAL : GS_IMPORT_BARE;
    }
    if (error != 0 || row->outcome != GS_IMPORT_PENDING) {
        return error;
    }
    if (!differs) {
        gs_import_difference_note(&row->difference, gs_characters_of("home"), (struct gs_slice){}, home);
        gs_json_text(&row->difference.file, nullptr, row->home);
    }
    row->sent = row->line == 0 ? GS_IMPORT_DELETED : exists ? GS_IMPORT_DIFFERENT : GS_IMPORT_NEW;
    if (task->is_dry) {
        row->outcome = row->sent;
    } else {
        write_event(task, row, version, events);
    }
    return 0;
}

static int attempt(const struct batch *batch, struct gs_import_row *rows, uint32_t count);

/* The node rejects a whole request if one row is unreadable, or if the rows or their states are too large together. */
static int divide(const struct batch *batch, struct gs_import_row *rows, uint32_t count) {
    const struct gs_http_answer *answer = &batch->connection->answer;
    if (answer->status != 400 && answer->status != 403 && answer->status != 413 && answer->status != 422) {
        return fail(batch);
    }
    if (count > 1) {
        const int error = attempt(batch, rows, count / 2);
        return error != 0 ? error : attempt(batch, rows + count / 2, count - count / 2);
    }
    rows->outcome = GS_IMPORT_REJECTED;
    gs_http_answer_refusal(answer, rows->why, sizeof rows->why);
    return 0;
}

static bool never(void *, const struct gs_sender_connection *) {
    return false;
}

/* Sends the events of the pending rows. Those with a temporary failure or an unknown outcome stay pending. */
static int write_rows(const struct batch *batch, struct gs_import_row *rows, uint32_t count, struct gs_slice body) {
    struct gs_sender_connection *connection = batch->connection;
    const struct gs_sender_request request = {
        .method = "POST", .path = "/events", .body = body, .shard = batch->shard, .should_retry = never};
    const int error = gs_sender_send(connection, &request);
    const bool is_unknown = gs_http_may_try_again(error, connection->answer.status);
    if (error == 0 && connection->answer.status / 100 != 2) {
        (void)fail(batch);
    }
    struct gs_refusals each;
    gs_refusals_open(&each, &connection->answer, count);
    bool has_refusal = gs_refusals_next(&each);
    uint32_t event = 0;
    for (struct gs_import_row *row = rows; row < rows + count; row++) {
        if (row->outcome != GS_IMPORT_PENDING) {
            continue;
        }
        if (is_unknown) {
            memcpy(row->why, connection->problem.detail, sizeof row->why);
        } else if (connection->answer.status / 100 != 2) {
            row->sent = GS_IMPORT_PENDING;
        } else if (has_refusal && each.event == event) {
            const bool is_conflict = gs_slice_is(gs_map_text(each.problem, "code"), "version_conflict");
            const bool is_temporary = is_conflict || gs_http_may_try_again(0, gs_refusal_status(each.problem)) ||
                                      gs_slice_is(gs_map_text(each.problem, "reason"), "unreachable");
            gs_refusal_explain(each.problem, row->why, sizeof row->why);
            row->outcome = is_temporary ? GS_IMPORT_PENDING : GS_IMPORT_REJECTED;
            row->had_conflict = row->had_conflict || is_conflict;
            has_refusal = gs_refusals_next(&each);
        } else {
            row->outcome = row->sent;
        }
        event++;
    }
    gs_refusals_close(&each);
    return is_unknown || connection->answer.status / 100 == 2 ? 0
           : connection->answer.status == 403                 ? GS_EIO
                                                              : divide(batch, rows, count);
}

/* Reads, compares and writes the pending rows once. */
static int attempt(const struct batch *batch, struct gs_import_row *rows, uint32_t count) {
    struct gs_buffer body = {};
    struct gs_buffer states = {};
    gs_buffer_text(&body, "{\"aggregates\":[");
    for (const struct gs_import_row *row = rows; row < rows + count; row++) {
        if (row->outcome == GS_IMPORT_PENDING) {
            gs_json_object(&body, nullptr);
            gs_json_text(&body, "type", batch->sender->task.type);
            gs_json_text(&body, "id", row->id);
            gs_json_end_object(&body);
        }
    }
    gs_buffer_text(&body, "]}");
    int error = fetch(batch, "/state/read", gs_contents_of(&body), &states);
    if (error == 0 && states.length == 0) {
        error = divide(batch, rows, count);
    }
    body.length = 0;
    gs_buffer_text(&body, "{\"events\":[");
    const size_t begin = body.length;
    struct gs_items item = gs_show_items(gs_contents_of(&states), "items");
    for (struct gs_import_row *row = rows; error == 0 && row < rows + count; row++) {
        if (row->outcome == GS_IMPORT_PENDING && gs_items_next(&item)) {
            error = examine(batch, row, item.value, &body);
        }
    }
    gs_buffer_close(&states);
    if (error == 0 && body.length > begin) {
        gs_buffer_text(&body, "]}");
        error = write_rows(batch, rows, count, gs_contents_of(&body));
    }
    gs_buffer_close(&body);
    return error;
}

/* Reports and removes the rows that have an outcome. Returns true if there were any. */
static bool drop_finished(struct batch *batch) {
    const uint32_t count = batch->count;
    batch->count = 0;
    for (struct gs_import_row *row = batch->rows; row < batch->rows + count; row++) {
        if (row->outcome == GS_IMPORT_PENDING) {
            batch->rows[batch->count++] = *row;
        } else {
            finish(batch->sender, row);
        }
    }
    return batch->count < count;
}

static void run_batch(void *context, struct gs_sender_connection *connection, void *job) {
    struct gs_import_sender *sender = context;
    struct batch *batch = job;
    uint64_t progress_ms = gs_mono_ms();
    bool has_failed = (failed_shards(sender) >> batch->shard.index & 1) != 0;
    batch->connection = connection;
    for (long pause_ms = 0; batch->count > 0 && !has_failed;) {
        gs_cli_pause(pause_ms);
        has_failed = attempt(batch, batch->rows, batch->count) != 0;
        if (drop_finished(batch)) {
            progress_ms = gs_mono_ms();
            pause_ms = PAUSE_MS_MIN;
        } else if (gs_mono_ms() - progress_ms > PATIENCE_MS || (sender->has_given_up && pause_ms > 0)) {
            sender->has_given_up = true;
            for (uint32_t i = 0; i < batch->count; i++) {
                batch->rows[i].outcome = GS_IMPORT_REJECTED;
            }
            break;
        } else {
            pause_ms = pause_ms < PAUSE_MS_MAX / 2 ? 2 * pause_ms + PAUSE_MS_MIN : PAUSE_MS_MAX;
        }
    }
    pthread_mutex_lock(&sender->lock);
    if (has_failed && sender->failure.shards == 0) {
        sender->failure = (struct gs_import_failure){.problem = connection->problem, .shard = batch->shard};
    }
    sender->failure.shards |= (uint64_t)has_failed << batch->shard.index;
    pthread_mutex_unlock(&sender->lock);
    for (uint32_t i = 0; i < batch->count; i++) {
        finish(sender, &batch->rows[i]);
    }
    free(batch);
}

struct gs_import_sender *gs_import_sender_open(const struct gs_import_task *task) {
    struct gs_import_sender *sender = calloc(1, sizeof *sender);
    sender->task = *task;
    sender->queue = gs_sender_open(task->shards->url, task->shards->token, CONNECTIONS, run_batch, sender);
    if (sender->queue == nullptr) {
        free(sender);
        return nullptr;
    }
    pthread_mutex_init(&sender->lock, nullptr);
    return sender;
}

bool gs_import_sender_put(struct gs_import_sender *sender, const struct gs_import_row *row) {
    const struct gs_shards *shards = sender->task.shards;
    if (row->outcome != GS_IMPORT_PENDING) {
        struct gs_import_row taken = *row;
        finish(sender, &taken);
        return true;
    }
    const uint32_t shard = gs_shard_of(gs_characters_of(row->id), shards->count);
    struct batch *batch = sender->open[shard];
    if (batch == nullptr) {
        batch = sender->open[shard] = calloc(1, sizeof *batch);
        batch->sender = sender;
        batch->shard = (struct gs_shard){shard, shards->count};
    }
    batch->rows[batch->count++] = *row;
    batch->bytes += row->ops.length + row->unsets.length + row->names.length;
    if (batch->count == BATCH_ROWS || batch->bytes > BATCH_BYTES) {
        sender->open[shard] = nullptr;
        gs_sender_put(sender->queue, batch);
    }
    return failed_shards(sender) != gs_shards_selected(shards);
}

void gs_import_sender_close(struct gs_import_sender *sender, struct gs_import_failure *ret_failure) {
    for (uint32_t i = 0; i < GS_SHARDS_MAX; i++) {
        if (sender->open[i] != nullptr) {
            gs_sender_put(sender->queue, sender->open[i]);
        }
    }
    gs_sender_close(sender->queue);
    *ret_failure = sender->failure;
    pthread_mutex_destroy(&sender->lock);
    free(sender);
}
