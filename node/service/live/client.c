/* Handles a client's messages, and serves its live queries in round-robin order. */
#include "node/service/live/catch_up.h"

#include "node/base/id_subjects.h"
#include "node/runtime/gateway/gateway.h"
#include "node/runtime/gateway/news.h"
#include "node/service/access/account.h"
#include "node/service/access/shard_guard.h"
#include "node/service/live/players.h"
#include "node/service/live/resume.h"
#include "node/service/pipeline/envelope.h"
#include "node/service/request/members.h"
#include "node/service/request/message_pack.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>
#include <globalstate/text.h>

#include <stdio.h>
#include <string.h>

enum { DEPTH_MAX = 8 };

/* `{"error":{"id":…, problem}}`. */
static void reject(struct gs_client *client, const char *id, const struct gs_fault *fault) {
    struct gs_buffer text = {0};
    gs_envelope_write_fault(id, fault, &text);
    gs_client_reply(client, &text);
    gs_buffer_close(&text);
}

static struct gs_live_query **find(struct gs_client *client, const char *id) {
    struct gs_live_query **link = &client->queries;
    while (*link != NULL && strcmp((*link)->id, id) != 0) {
        link = &(*link)->next;
    }
    return link;
}

/* `value` is the message from which the live query was read. */
static int check_shard(const struct gs_hub *hub, const struct gs_live_query *query, struct gs_slice value,
                       struct gs_fault *fault) {
    struct gs_shard_tally tally = {.own = gs_causal_gate_shard(gs_gateway_causal_gate(hub->tail.gateway))};
    for (uint32_t i = 0; tally.own.count != 0 && i < query->selector_count; i++) {
        const struct gs_selector *selector = &query->selectors[i];
        (selector->is_prefix ? gs_shard_tally_add_prefix : gs_shard_tally_add)(&tally, selector->type, selector->id);
    }
    int error = gs_shard_tally_check(&tally, "/aggregates", fault);
    if (error == 0 && gs_cursor_is_foreign(gs_map_text(value, "since"), gs_gateway_causal_gate(hub->tail.gateway))) {
        error = gs_shard_reject_foreign("/since", &fault->problem);
    }
    if (error == 0 && gs_cursor_is_foreign(gs_map_text(value, "page"), gs_gateway_causal_gate(hub->tail.gateway))) {
        error = gs_shard_reject_foreign("/page", &fault->problem);
    }
    return error;
}

static int subscribe(struct gs_hub *hub, struct gs_client *client, struct gs_slice value, struct gs_fault *fault) {
    struct gs_problem *problem = &fault->problem;
    struct gs_live_query *query = NULL;
    int error = gs_live_query_read(value, client->principal, &query, problem);
    if (error != 0) {
        return error;
    }
    if (*find(client, query->id) != NULL) {
        error = gs_problem_set(problem, GS_EINVAL, "/id", "a live query with this id already exists");
    } else if (client->query_count >= GS_LIVE_QUERIES_MAX ||
               client->selector_count + query->selector_count > GS_LIVE_QUERY_AGGREGATES_MAX) {
        error = gs_problem_set(problem, GS_ETOOBIG, "/aggregates",
                               "a connection can have at most %d live queries, with %d aggregates or patterns in total",
                               GS_LIVE_QUERIES_MAX, GS_LIVE_QUERY_AGGREGATES_MAX);
    } else {
        error = check_shard(hub, query, value, fault);
    }
    if (error == 0 && client->account != NULL) { /* gs_hub_unwatch ends the count */
        error = gs_account_admit(client->account, fault);
        error = error != 0 ? error : gs_account_begin_query(client->account, 0, problem);
    }
    if (error != 0) {
        gs_live_query_free(query);
        return error;
    }
    query->now_news = gs_news_count(gs_gateway_news(hub->tail.gateway));
    query->client = client;
    query->next = client->queries;
    client->queries = query;
    client->query_count++;
    client->selector_count += query->selector_count;
    gs_hub_watch(hub, query);
    return 0;
}

static void remove_query(struct gs_client *client, struct gs_live_query **link) {
    struct gs_live_query *query = *link;
    GS_ASSERT(query != NULL);
    *link = query->next;
    client->next_query = NULL;
    client->query_count--;
    client->selector_count -= query->selector_count;
    gs_hub_unwatch(query);
    gs_live_query_free(query);
}

static int unsubscribe(struct gs_client *client, struct gs_slice id, struct gs_problem *problem) {
    char name[GS_LIVE_QUERY_ID_MAX + 1] = "";
    if (id.length > 0 && id.length < sizeof name) {
        memcpy(name, id.bytes, id.length);
        name[id.length] = '\0';
    }
    struct gs_live_query **link = find(client, name);
    if (*link == NULL) {
        return gs_problem_set(problem, GS_ENOTFOUND, "/unsubscribe", "there is no live query with this id");
    }
    remove_query(client, link);
    return 0;
}

void gs_client_renew(struct gs_client *client, const struct gs_principal *principal, struct gs_slice notice) {
    client->principal = principal;
    gs_buffer_append(&client->replies, notice.bytes, notice.length);
    gs_buffer_byte(&client->replies, 0);
    for (struct gs_live_query **link = &client->queries; *link != NULL;) {
        struct gs_fault fault = {0};
        if (gs_live_query_authorize(*link, principal, &fault.problem) == 0) {
            link = &(*link)->next;
        } else {
            reject(client, (*link)->id, &fault);
            remove_query(client, link);
        }
    }
}

int gs_hub_parse(struct gs_slice message, bool packed, struct gs_buffer *out, struct gs_problem *problem) {
    return packed ? gs_msgpack_parse(message, DEPTH_MAX, out, problem)
                  : gs_text_parse_json(message, DEPTH_MAX, out, problem);
}

void gs_hub_receive(struct gs_hub *hub, struct gs_client *client, struct gs_slice message, bool packed,
                    const struct gs_problem *limited) {
    static const char *const names[] = {"subscribe", "unsubscribe"};
    struct gs_slice members[2] = {{0}};
    struct gs_buffer value = {0};
    struct gs_fault fault = {0};
    char id[GS_LIVE_QUERY_ID_MAX + 1] = "";
    int error = gs_hub_parse(message, packed, &value, &fault.problem);
    if (error == 0) {
        error = gs_members_read(gs_slice_make(value.bytes, value.length), "", names, 2, members, &fault.problem);
    }
    if (error == 0 && (members[0].bytes == NULL) == (members[1].bytes == NULL)) {
        error = gs_problem_set(
            &fault.problem, GS_EINVAL, NULL,
            "a message requires exactly one of \"request\", \"token\", \"subscribe\" and \"unsubscribe\"");
    } else if (error == 0 && members[0].bytes != NULL) {
        struct gs_slice name = gs_map_text(members[0], "id");
        if (gs_id_valid(name) && name.length < sizeof id) {
            memcpy(id, name.bytes, name.length);
        }
        fault.problem = limited != NULL ? *limited : fault.problem;
        error = limited != NULL ? limited->code : subscribe(hub, client, members[0], &fault);
    } else if (error == 0) {
        error =
            unsubscribe(client, gs_map_text(gs_slice_make(value.bytes, value.length), "unsubscribe"), &fault.problem);
    }
    if (error != 0) {
        fault.problem.code = error;
        reject(client, id, &fault);
    }
    gs_buffer_close(&value);
    hub->wake(client->owner);
}

static int write_reset(struct gs_live_query *query, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_object(out, "reset");
    gs_json_text(out, "id", query->id);
    gs_json_text(out, "reason", query->reason);
    gs_json_end_object(out);
    gs_json_end_object(out);
    query->step = GS_STEP_SNAPSHOT;
    return 1;
}

static int next_of(struct gs_hub *hub, struct gs_live_query *query, struct gs_buffer *out) {
    int error = query->step == GS_STEP_WAIT ? gs_resume_from_cursor(hub, query) : 0;
    if (error != 0) {
        return error;
    }
    return query->step == GS_STEP_RESET      ? write_reset(query, out)
           : query->step == GS_STEP_SNAPSHOT ? gs_snapshot_page(hub, query, out)
                                             : gs_catch_up(hub, query, out);
}

static int next_of_player(struct gs_hub *hub, struct gs_live_query *query, struct gs_buffer *out) {
    const int error = gs_players_review(hub, query);
    return error != 0 ? error : next_of(hub, query, out);
}

static void end_forbidden(struct gs_client *client, const struct gs_live_query *query) {
    struct gs_fault fault = {0};
    (void)gs_problem_set(&fault.problem, GS_EACCESS, "/aggregates",
                         "the access rules do not allow this player to read every aggregate of the live query");
    (void)gs_id_subjects_explain(&client->principal->player_names, &fault.problem);
    reject(client, query->id, &fault);
    remove_query(client, find(client, query->id));
}

/* Ends a player's live query whose message exceeds the budget. `result` is that of building the message. */
static bool end_if_too_large(struct gs_client *client, const struct gs_live_query *query, int result, size_t bytes) {
    const uint64_t limit = gs_account_limits(client->account)->of[GS_BUDGET_UNSENT_BYTES];
    if (limit == 0 || (result != GS_ETOOBIG && (result != 1 || bytes <= limit))) {
        return false;
    }
    struct gs_fault fault = {0};
    (void)gs_account_admit_size(client->account, limit + 1, &fault.problem);
    reject(client, query->id, &fault);
    remove_query(client, find(client, query->id));
    return true;
}

static int next_reply(struct gs_client *client, struct gs_buffer *out) {
    const char *reply = (const char *)client->replies.bytes + client->replied;
    size_t length = strlen(reply);
    gs_buffer_append(out, reply, length);
    client->replied += length + 1;
    if (client->replied == client->replies.length) {
        gs_buffer_close(&client->replies);
        client->replied = 0;
    }
    return out->failed != 0 ? out->failed : 1;
}

static int wait_for(struct gs_hub *hub, struct gs_client *client, enum gs_client_wait waits) {
    gs_hub_wait(hub, client, waits);
    return 0;
}

bool gs_client_has_more(const struct gs_client *client) {
    const struct gs_live_query *one = client->queries;
    while (one != NULL && one->step == GS_STEP_FOLLOW && !one->behind) {
        one = one->next;
    }
    return one != NULL || client->replies.length > 0;
}

int gs_hub_next(struct gs_hub *hub, struct gs_client *client, struct gs_buffer *out) {
    enum gs_client_wait waits = GS_WAITS_NOT;
    if (client->replies.length > 0) {
        return next_reply(client, out);
    }
    if (hub->tail.past.reader == NULL || hub->head == NULL) {
        return client->query_count > 0 ? wait_for(hub, client, GS_WAITS_A_MOMENT) : 0;
    }
    for (uint32_t i = 0; i < client->query_count; i++) {
        struct gs_live_query *query = client->next_query != NULL ? client->next_query : client->queries;
        client->next_query = query->next;
        if (query->step == GS_STEP_FOLLOW && !query->behind) {
            continue;
        }
        int error = query->is_player ? next_of_player(hub, query, out) : next_of(hub, query, out);
        gs_players_follow_erasure(hub, query);
        if (client->account != NULL && end_if_too_large(client, query, error, out->length)) {
            out->length = 0;
            return next_reply(client, out);
        }
        if (error == 1) {
            query->served_iteration = hub->iterations;
            return out->failed != 0 ? out->failed : 1;
        }
        out->length = 0;
        if (error == GS_EACCESS) {
            end_forbidden(client, query);
            return next_reply(client, out);
        }
        if (error == GS_ENOTCAUGHTUP && waits == GS_WAITS_NOT) {
            waits = GS_WAITS_FOR_REGIONS;
        } else if (error != 0 && error != GS_ENOTCAUGHTUP) {
            waits = GS_WAITS_A_MOMENT; /* an unavailable store or core is retried */
        }
    }
    return wait_for(hub, client, waits);
}
