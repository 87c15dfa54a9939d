/* Writes whose homes are elsewhere: whom to ask, how long to wait, and what to say when nothing can come. */
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/home/private.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/forms.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/members.h"
#include "node/core/peers/peer.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/erasure.h"
#include "node/core/waits/waits.h"

#include <stdio.h>
#include <string.h>

enum { HLC_TEXT_SIZE = 25, NAME_SHOWN = 40, NEXT_GROUP_MS = 1 };

/* The home of one aggregate that a write changes. */
struct home {
    struct gs_slice type, id;
    const struct gs_origin_state *holder; /* who is to be asked; NULL: nobody, it comes by itself */
    bool here;
    bool away;     /* it cannot come now, … */
    bool gone;     /* … and will not in a moment */
    char why[160]; /* … or has not yet */
    struct gs_home_shown shown;
    uint64_t patience_mono_ms; /* what is silent or away is waited for until then */
};

/* The homes of some writes. */
struct gathering {
    struct gs_core *core;
    struct gs_command *command;
    uint32_t missing;               /* that may come */
    struct gs_wait_watched watched; /* … the one of them … */
    uint64_t watched_name;          /* … whose name is the greatest */
    uint64_t look_mono_ms;          /* gs_wait.look_mono_ms */
    bool refused;                   /* one cannot come: its write has an error */
    uint32_t failed;                /* … which is this one */
    struct gs_keeper keeper;        /* the last one that was looked up */
};

struct gs_home_shown gs_home_show_away(const struct gs_core *core, const struct gs_origin_state *holder) {
    const struct gs_member_entry *member = gs_members_find(core, &holder->key);
    struct gs_home_shown shown = {0};
    if (member != NULL && member->news_mono_ms != 0) {
        shown.heard_ms = core->now_ms - (core->mono_ms - member->news_mono_ms);
    }
    snprintf(shown.region, sizeof shown.region, "%s", holder->region);
    return shown;
}

bool gs_home_is_gone(const struct gs_core *core, const struct gs_origin_state *holder) {
    uint64_t heard_ms = gs_home_show_away(core, holder).heard_ms;
    return heard_ms != 0 && core->now_ms - heard_ms >= GS_HOME_GONE_MS;
}

static void say_silent(const struct gs_core *core, const struct gs_origin_state *holder, struct home *home) {
    char since[HLC_TEXT_SIZE] = "this region was started";
    home->away = true;
    home->shown = gs_home_show_away(core, holder);
    home->gone = gs_home_is_gone(core, holder);
    if (home->shown.heard_ms != 0) {
        gs_hlc_format(gs_hlc_from_ms(home->shown.heard_ms), since);
    }
    snprintf(home->why, sizeof home->why, "its home %s has been unreachable since %s", holder->region, since);
}

static bool is_large(const struct gs_command *command) {
    return command->progress.write.need_count > GS_HOME_FEW;
}

/* Whoever is asked has a moment to show that he is there, and again after each word. Large requests can keep a healthy
 * region busy for longer than that, so they wait for as long as its link is up and it does not count as gone. */
static void look_at_region(const struct gathering *gathering, const struct gs_origin_state *holder, struct home *home) {
    const struct gs_core *core = gathering->core;
    const struct gs_peer_state *peer = gs_members_link(core, &holder->key);
    bool large = is_large(gathering->command);
    bool linked = peer != NULL && (large ? !gs_home_is_gone(core, holder) : gs_detector_hears(core, peer)) &&
                  gs_forms_may_send(core, &holder->key, GS_FORM_HOMES);
    uint64_t silence_ms = large ? GS_HOME_GONE_MS : GS_HOME_SILENCE_MS;
    home->holder = holder;
    if (linked && peer->heard_mono_ms + silence_ms > home->patience_mono_ms) {
        home->patience_mono_ms = peer->heard_mono_ms + silence_ms;
    }
    if (!linked || core->mono_ms >= home->patience_mono_ms) {
        say_silent(core, holder, home);
    }
}

/* Nobody holds it: it is its keeper's to make. */
static int look_at_keeper(struct gathering *gathering, struct home *home) {
    struct gs_core *core = gathering->core;
    gs_keeper_find_designated(core, home->type, home->id, &gathering->keeper);
    const struct gs_keeper keeper = gathering->keeper;
    if (!keeper.draws) {
        home->away = !keeper.soon;
        snprintf(home->why, sizeof home->why, "%s", keeper.why);
    } else if (keeper.origin != core->origins.self) {
        look_at_region(gathering, keeper.origin, home);
    } else if (core->log.writer.count + gathering->command->request.write.count >= GS_BATCH_EVENTS_MAX) {
        /* To make it is an event, too, and the room that is left in the group is promised to the command. */
        home->patience_mono_ms = core->mono_ms + NEXT_GROUP_MS;
    } else {
        int error = gs_home_begin(core, home->type, home->id);
        home->here = error == 0;
        return error == GS_EBUSY || error == GS_EINVAL ? 0 : error;
    }
    return 0;
}

static int look_at(struct gathering *gathering, struct home *home) {
    struct gs_core *core = gathering->core;
    uint64_t since = gathering->command->progress.write.home_mono_ms;
    home->patience_mono_ms = (since != 0 ? since : core->mono_ms) + GS_HOME_SILENCE_MS;
    if (gs_home_step_of(core, home->type) == GS_HOME_STOPS) {
        const char *region = "";
        if (gs_home_is_only_told(gs_home_type_find(core, home->type))) {
            snprintf(home->why, sizeof home->why, "this region has not yet caught up with the other regions");
        } else if (gs_homes_missing(core, home->type, 1, &region) > 0) {
            snprintf(home->why, sizeof home->why, "region %s has not yet confirmed that the type has homes", region);
        }
        return 0;
    }
    const struct gs_origin_state *holder = NULL;
    int error = gs_home_holder(core, home->type, home->id, &holder);
    if (error == GS_EBUSY) {
        snprintf(home->why, sizeof home->why, "no events from its home region have arrived yet");
        return 0;
    }
    if (error != 0) {
        home->away = home->gone = true;
        snprintf(home->why, sizeof home->why, "this region cannot read the record of its home");
        return 0;
    }
    home->here = holder != NULL && holder == core->origins.self;
    if (holder == NULL) {
        return look_at_keeper(gathering, home);
    }
    if (home->here && core->log.writer.count + gathering->command->request.write.count < GS_BATCH_EVENTS_MAX) {
        error = gs_home_adopt(core, home->type, home->id);
        return error == GS_EBUSY || error == GS_EINVAL ? 0 : error;
    }
    if (!home->here && gs_registry_is_present(core, holder)) {
        look_at_region(gathering, holder, home);
    } else if (!home->here) {
        home->away = holder->closed == 0;
        if (home->away) {
            home->shown = gs_home_show_away(core, holder);
        }
        snprintf(home->why, sizeof home->why,
                 "ownership is transferred only after an earlier incarnation of its home %s is closed", holder->region);
    }
    return 0;
}

/* What is away may be back in a moment: a link that broke is made again at once. */
static bool may_come(const struct gs_core *core, const struct home *home) {
    return !home->away || (!home->gone && core->mono_ms < home->patience_mono_ms);
}

bool gs_homes_have_room(const struct gs_core *core, const struct gs_command *command) {
    uint32_t most = command->waits_max > 0 ? command->waits_max * GS_HOME_WAITS_SHARE : GS_HOME_WAITS_OWN;
    return !gs_waits_are_shut(core) && gs_waits_count(core) < GS_WAITS_MAX && gs_waits_count(core) < most;
}

static bool may_wait(const struct gs_core *core, const struct gs_command *command) {
    return gs_homes_have_room(core, command) && core->mono_ms < command->progress.write.home_until_mono_ms;
}

static void refuse(struct gathering *gathering, uint32_t index, const struct home *home) {
    struct gs_write_result *result = &gathering->command->result.write.items[index];
    const char *busy = "the request timed out while other regions were using the aggregate";
    if (!gs_homes_have_room(gathering->core, gathering->command)) {
        busy = "too many requests are already waiting for homes in this region";
    } else if (is_large(gathering->command)) {
        busy = "the ownership transfers for this large request did not all finish in time; send a longer Wait, or "
               "fewer aggregates";
    }
    gathering->refused = true;
    gathering->failed = index;
    gathering->core->homes->refused++;
    result->error = GS_EHOME;
    result->home = home->shown;
    gs_problem_set(&result->problem, GS_EHOME, "", "%.*s/%.*s was not changed: %s",
                   home->type.length < NAME_SHOWN ? (int)home->type.length : NAME_SHOWN, (const char *)home->type.bytes,
                   home->id.length < NAME_SHOWN ? (int)home->id.length : NAME_SHOWN, (const char *)home->id.bytes,
                   home->why[0] != '\0' ? home->why : busy);
}

bool gs_home_is_needed(const struct gs_core *core, const struct gs_write *write, uint32_t index,
                       struct gs_slice *ret_type) {
    *ret_type = write->changes[index].aggregate_type;
    /* An erasure commutes with every write, and a write to an erased aggregate is rejected in every region. */
    if (write->changes[index].kind == GS_WRITE_ERASE ||
        gs_erasure_has(core, *ret_type, write->changes[index].aggregate_id)) {
        return false;
    }
    if (write->internal) { /* a client's is refused, and is to move nothing */
        (void)gs_home_names(write->changes[index].aggregate_type, ret_type);
    }
    return gs_home_step_of(core, *ret_type) >= GS_HOME_STOPS;
}

static bool is_concerned(const struct gs_core *core, const struct gs_write *write, uint32_t index,
                         struct home *ret_home) {
    *ret_home = (struct home){.id = write->changes[index].aggregate_id};
    return gs_home_is_needed(core, write, index, &ret_home->type);
}

/* Another number with each move, never 0. A home that we have given away has one more once that is stored: a question
 * is taken for an old one until the gift has left. */
static uint64_t mark_of(const struct gs_core *core, const struct home *home) {
    const struct gs_cell *record = gs_home_record(core, home->type, home->id);
    bool leaving = record != NULL && record->aggregate != NULL &&
                   record->warm->last_own_seq > gs_vector_seq(&core->log.stored, &core->origins.self->origin);
    return (record != NULL ? record->version : 0) << 2 | (leaving ? 2 : 1);
}

/* Names are as good as random: in whatever order n homes come, about log n of them are watched. */
static void count_missing(struct gathering *gathering, const struct home *home, uint32_t write, uint32_t change) {
    uint64_t name = gs_home_name(home->type, home->id);
    if (name >= gathering->watched_name) {
        gathering->watched_name = name;
        gathering->watched = (struct gs_wait_watched){write, change, mark_of(gathering->core, home)};
    }
    gathering->missing++;
    if (home->patience_mono_ms > gathering->core->mono_ms && home->patience_mono_ms < gathering->look_mono_ms) {
        gathering->look_mono_ms = home->patience_mono_ms;
    }
}

static int look_at_write(struct gathering *gathering, uint32_t index) {
    const struct gs_write *write = &gathering->command->request.write.writes[index];
    int error = 0;
    for (uint32_t i = 0; i < write->change_count && error == 0 && !gathering->refused; i++) {
        struct home home;
        if (!is_concerned(gathering->core, write, i, &home)) {
            continue;
        }
        error = look_at(gathering, &home);
        gathering->command->result.write.items[index].at_home = true;
        if (error == 0 && !home.here &&
            !(may_come(gathering->core, &home) && may_wait(gathering->core, gathering->command))) {
            refuse(gathering, index, &home);
        } else if (error == 0 && !home.here) {
            count_missing(gathering, &home, index, i);
        }
    }
    return error;
}

/* A home that is on the move may have left before the question is there, each time: then all are asked, and wherever it
 * goes the question waits for it. */
static int ask(const struct gathering *gathering, const struct home *home, struct gs_update *update) {
    struct gs_core *core = gathering->core;
    const struct gs_peer_state *holder = gs_members_link(core, &home->holder->key); /* NULL: it is on its way back */
    uint64_t name = gs_home_name(home->type, home->id);
    struct gs_home_need *need = gs_home_need_find(gathering->command, name);
    uint64_t mark = mark_of(core, home);
    if (need->asked == mark && gs_origin_equal(&need->asked_of, &home->holder->origin)) {
        return 0;
    }
    if (is_large(gathering->command) &&
        gs_homes_comes_first(core, name, &core->origins.self->origin, gathering->command->progress.write.since_ms)) {
        return 0; /* an older client here asks for it: the questions of many batches would fill the links */
    }
    need->asked = mark;
    need->asked_of = home->holder->origin;
    bool all = gs_home_is_on_the_move(core, name);
    const struct gs_home_question question = {.asker = core->origins.self->origin,
                                              .since_ms = gathering->command->progress.write.since_ms,
                                              .type = home->type,
                                              .id = home->id};
    int error = 0;
    for (uint32_t i = 0; i < core->peers.count && error == 0; i++) {
        const struct gs_peer_state *peer = &core->peers.list[i];
        if (peer == holder || (all && gs_forms_may_send(core, &peer->key, GS_FORM_HOMES))) {
            struct gs_buffer message = {0};
            gs_message_write_home(&question, &message);
            error = gs_update_send_in(update, peer->id, GS_LANE_FRESH, &message); /* behind a gift */
        }
    }
    return error;
}

static int ask_for_write(struct gathering *gathering, uint32_t index, struct gs_update *update) {
    const struct gs_write *write = &gathering->command->request.write.writes[index];
    int error = 0;
    for (uint32_t i = 0; i < write->change_count && error == 0; i++) {
        struct home home;
        if (is_concerned(gathering->core, write, i, &home)) {
            error = look_at(gathering, &home);
            error =
                error == 0 && !home.here && !home.away && home.holder != NULL ? ask(gathering, &home, update) : error;
        }
    }
    return error;
}

/* Who is asked answers the ping, too: so a region that has gone is noticed while its link still stands. */
static int ping_all(struct gs_core *core, struct gs_update *update) {
    int error = 0;
    for (uint32_t i = 0; i < core->peers.count && error == 0; i++) {
        struct gs_buffer message = {0};
        gs_message_write_ping(false, gs_clocks_stamp(core), &message);
        error = gs_update_send(update, core->peers.list[i].id, &message);
    }
    return error;
}

/* At once where a home has moved, or is missing for the first time; else, and those of later writes, now and then. */
static int ask_for_all(struct gathering *gathering, uint32_t first, uint32_t end, struct gs_update *update) {
    struct gs_core *core = gathering->core;
    struct gs_command *command = gathering->command;
    bool again = core->mono_ms >= command->progress.write.home_ask_mono_ms;
    int error = 0;
    for (uint32_t i = 0; again && i < command->progress.write.need_count; i++) {
        command->progress.write.needs[i].asked = 0;
    }
    for (uint32_t i = first; i < (again ? command->request.write.count : end) && error == 0; i++) {
        error = ask_for_write(gathering, i, update);
    }
    if (again) {
        command->progress.write.home_ask_mono_ms = core->mono_ms + GS_WAIT_LOOK_MS;
        error = error != 0 ? error : ping_all(core, update);
    }
    return error;
}

bool gs_homes_are_as_before(const struct gs_core *core, const struct gs_wait *wait) {
    const struct gs_command *command = wait->command;
    struct home home;
    return is_large(command) && core->mono_ms < wait->look_mono_ms && may_wait(core, command) &&
           is_concerned(core, &command->request.write.writes[wait->watched.write], wait->watched.change, &home) &&
           mark_of(core, &home) == wait->watched.mark;
}

int gs_homes_gather(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end,
                    enum gs_home_ready *ret_ready, uint32_t *ret_failed, struct gs_update *update) {
    struct gathering gathering = {.core = core, .command = command, .look_mono_ms = UINT64_MAX};
    int error = 0;
    if (command->progress.write.home_counted_mono_ms != 0) {
        core->homes->waited_ms += core->mono_ms - command->progress.write.home_counted_mono_ms;
        command->progress.write.home_counted_mono_ms = 0;
    }
    *ret_ready = GS_HOME_HERE;
    for (uint32_t i = first; i < end && error == 0 && !gathering.refused; i++) {
        error = core->homes->types.count > 0 ? look_at_write(&gathering, i) : 0;
    }
    if (gathering.refused) {
        *ret_ready = GS_HOME_AWAY;
        *ret_failed = gathering.failed;
    }
    if (error != 0 || gathering.refused || gathering.missing == 0) {
        return error;
    }
    error = gs_homes_stand_in_line(core, command);
    error = error != 0 ? error : ask_for_all(&gathering, first, end, update);
    if (command->progress.write.home_mono_ms == 0) {
        command->progress.write.home_mono_ms = core->mono_ms;
        core->homes->waits++;
    }
    command->progress.write.home_counted_mono_ms = core->mono_ms;
    command->progress.write.next = first;
    uint64_t ask_mono_ms = command->progress.write.home_ask_mono_ms;
    const struct gs_wait wait = {.command = command,
                                 .homes = true,
                                 .watched = gathering.watched,
                                 .look_mono_ms =
                                     gathering.look_mono_ms < ask_mono_ms ? gathering.look_mono_ms : ask_mono_ms};
    error = error != 0 ? error : gs_waits_add(core, &wait, update);
    *ret_ready = error == 0 ? GS_HOME_COMING : GS_HOME_HERE;
    return error;
}
