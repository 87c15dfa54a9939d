#include "node/cli/rollback/rollback_advice.h"

#include "node/base/items.h"
#include "node/base/system/terminal.h"

#include <ctype.h>
#include <string.h>

enum { SAMPLE_EVENTS = 2000 /* in each shard */, TEXT_SIZE = 300 };

/* The value of a member that resembles `wanted` most, among the newest events of a filter. */
struct sample {
    const char *member, *wanted;
    uint32_t count;
    int score;
    char best[TEXT_SIZE];
};

int gs_rollback_resemblance(struct gs_slice a, struct gs_slice b) {
    const size_t shorter = a.length < b.length ? a.length : b.length;
    size_t common = 0;
    while (common < shorter && tolower(a.bytes[common]) == tolower(b.bytes[common])) {
        common++;
    }
    for (size_t i = 1; common < shorter && tolower(a.bytes[a.length - i]) == tolower(b.bytes[b.length - i]); i++) {
        common++;
    }
    return (int)(1000 * common / (a.length + b.length + 1));
}

static int add_sample(void *context, struct gs_slice event) {
    struct sample *sample = context;
    const bool is_in_data = strcmp(sample->member, "reason") == 0;
    const struct gs_slice value = gs_map_text(is_in_data ? gs_map_get(event, "data") : event, sample->member);
    const int score = gs_rollback_resemblance(value, gs_characters_of(sample->wanted));
    if (value.length > 0 && (sample->best[0] == '\0' || score > sample->score)) {
        (void)snprintf(sample->best, sizeof sample->best, "%.*s", (int)value.length, (const char *)value.bytes);
        sample->score = score;
    }
    return ++sample->count == SAMPLE_EVENTS || sample->wanted[0] == '\0';
}

/* Returns true if the filter matches an event. Advice is optional, so a failed request counts as no match. */
static bool take_sample(struct gs_shards *shards, const struct gs_event_filter *filter, struct sample *sample) {
    while (gs_shards_next(shards)) {
        sample->count = 0;
        (void)gs_rollback_visit(shards, filter, add_sample, sample);
    }
    return sample->best[0] != '\0';
}

void gs_rollback_suggest_filter(struct gs_shards *shards, const struct gs_event_filter *filter) {
    const char *name = filter->subject != NULL ? filter->subject : filter->actor;
    struct sample newest = {.member = "timestamp", .wanted = ""};
    struct sample type = {.member = "eventType", .wanted = filter->event_type};
    struct sample actor = {.member = "actor", .wanted = name};
    struct sample reason = {.member = "reason", .wanted = filter->taken_back};
    const struct gs_event_filter period = {
        .since_ms = filter->since_ms, .until_ms = filter->until_ms, .taken_back = reason.wanted != NULL ? "" : NULL};
    struct gs_event_filter anytime = *filter;
    struct gs_event_filter any_type = *filter;
    struct gs_event_filter other = *filter;
    anytime.since_ms = 0;
    anytime.until_ms = UINT64_MAX;
    any_type.event_type = other.actor = NULL;
    char subject[TEXT_SIZE];
    for (int has_prefix = 0; name != NULL && has_prefix < 2; has_prefix++) {
        (void)snprintf(subject, sizeof subject, "%s%s", has_prefix ? "player:" : "", name);
        other.subject = subject;
        if (take_sample(shards, &other, &newest)) {
            gs_print(
                "Did you mean --subject %s%s? It matches events, including those that servers wrote for a player.\n",
                subject, filter->subject != NULL && filter->actor != NULL ? " without --actor" : "");
            return;
        }
    }
    other.subject = NULL;
    if (take_sample(shards, &anytime, &newest)) {
        gs_print("Events match only outside the period, such as one at %s. Check --since and --until.\n", newest.best);
    } else if (type.wanted != NULL && take_sample(shards, &any_type, &type)) {
        gs_print("--event-type %s matches nothing. Did you mean --event-type %s?\n", type.wanted, type.best);
    } else if (name != NULL && take_sample(shards, &other, &actor)) {
        gs_print("%s matches nothing. The most similar actor is %s. For a player, use --subject player:SUB.\n", name,
                 actor.best);
    } else if (reason.wanted != NULL && take_sample(shards, &period, &reason)) {
        gs_print("--take-back matches nothing. The most similar reason in the period is \"%s\".\n", reason.best);
    } else if (type.wanted != NULL && take_sample(shards, &period, &type)) {
        gs_print(
            "Neither filter matches an event. Did you mean --event-type %s? For a player, use --subject player:SUB.\n",
            type.best);
    } else {
        gs_print("The period has no %s. Check --since, --until and --url.\n",
                 reason.wanted != NULL ? "rollback with a reason" : "event of a client");
    }
}

void gs_rollback_write_flag(const char *flag, const char *value, struct gs_buffer *out) {
    if (value != NULL) {
        gs_buffer_printf(out, " --%s ", flag);
        gs_terminal_quote(value, out);
    }
}

/* The node's timestamps have one format, so their order is that of their texts. */
struct period {
    char since[32], until[32];
};

static int extend_period(void *context, struct gs_slice event) {
    struct period *period = context;
    const struct gs_slice time = gs_map_text(event, "timestamp");
    if (period->since[0] == '\0' || gs_slice_compare(time, gs_characters_of(period->since)) < 0) {
        (void)snprintf(period->since, sizeof period->since, "%.*s", (int)time.length, (const char *)time.bytes);
    }
    if (gs_slice_compare(time, gs_characters_of(period->until)) > 0) {
        (void)snprintf(period->until, sizeof period->until, "%.*s", (int)time.length, (const char *)time.bytes);
    }
    return 0;
}

/* The history also has the rollbacks whose responses were lost, and its times do not depend on this machine's clock. */
bool gs_rollback_write_take_back(struct gs_shards *shards, const struct gs_found_events *found, const char *reason,
                                 struct gs_buffer *out) {
    struct period period = {0};
    bool is_complete = true;
    while (gs_shards_next(shards)) {
        const struct gs_found_shard *shard = &found->shards[shards->current.index];
        const struct gs_event_filter filter = {
            .until_ms = UINT64_MAX, .taken_back = reason, .after = shard->last_rollback};
        is_complete &= shard->matches.count == 0 || ((shards->failed >> shards->current.index & 1) == 0 &&
                                                     gs_rollback_visit(shards, &filter, extend_period, &period) == 0);
    }
    gs_buffer_text(out, "globalstate rollback");
    gs_rollback_write_flag("take-back", reason, out);
    is_complete &= period.since[0] != '\0';
    gs_rollback_write_flag("since", is_complete ? period.since : "START", out);
    gs_rollback_write_flag("until", is_complete ? period.until : NULL, out);
    gs_rollback_write_flag("reason", "taken back", out);
    return is_complete;
}
