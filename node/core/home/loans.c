/* Decides which writes borrow, and mirrors the lender of each home record in the table of requested homes. A loan is a
 * standing request there, so serve.c finds it without a scan. */
#include "node/core/home/loans.h"

#include "node/base/player_id.h"
#include "node/base/shard.h"
#include "node/core/home/asked.h"
#include "node/core/home/private.h"
#include "node/core/index/where.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "node/core/state/cells.h"
#include "node/model/commands/call.h"
#include "node/model/op_properties.h"

#include <globalstate/fields.h>
#include <globalstate/rights.h>

#include <stdio.h>

enum { LINGER_MS = 250 /* the time that a rollback gets for its next plan */ };

static bool belongs_to(struct gs_slice id, struct gs_slice player_id) {
    const struct gs_slice tag = gs_shard_tag(id);
    const struct gs_player_names owner = gs_player_from_name(gs_is_player_id(tag) ? tag : id);
    return gs_slice_compare(gs_player_id(&owner), player_id) == 0;
}

bool gs_loan_is_wanted(const struct gs_core *core, const struct gs_command *command,
                       const struct gs_write_change *change) {
    struct gs_slice type;
    if (gs_home_names(change->aggregate_type, &type)) {
        return false; /* an operator transfers the home */
    }
    const struct gs_rules *rules = gs_rules_find(core, change->aggregate_type);
    const bool borrows = command->request.write.borrows || command->request.write.claims;
    if (borrows || rules == NULL || !rules->home_follows_player) {
        return borrows;
    }
    const struct gs_action_call *call = command->request.write.call;
    if (call != NULL) { /* a timer's call has hooks, and names a player who has sent no request */
        return call->hooks != NULL || !belongs_to(change->aggregate_id, call->player);
    }
    const struct gs_player_names player = gs_player_from_sub(command->player);
    return command->player.length == 0 || !belongs_to(change->aggregate_id, gs_player_id(&player));
}

static struct gs_home_wanted *find_loan(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    const struct gs_homes_asked *asked = &core->homes->asked;
    struct gs_home_wanted *wanted = asked->count > 0 ? gs_home_find_wanted(asked, type, id) : NULL;
    return wanted != NULL && wanted->lender[0] != '\0' ? wanted : NULL;
}

const char *gs_loan_lender(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    const struct gs_home_wanted *loan = find_loan(core, type, id);
    return loan != NULL ? loan->lender : NULL;
}

const char *gs_home_region(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    const struct gs_origin_state *holder = NULL;
    if (gs_home_step_of(core, type) != GS_HOME_OWNED || gs_home_holder(core, type, id, &holder) != 0 ||
        holder == NULL) {
        return NULL;
    }
    const struct gs_home_wanted *loan = holder == core->origins.self ? find_loan(core, type, id) : NULL;
    return loan != NULL && !loan->is_claimed ? loan->lender : holder->region;
}

/* True if this node holds the home for another region: as a loan, or during that region's drain. */
static bool is_held_for_another(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    const struct gs_origin_state *holder = NULL;
    return gs_home_step_of(core, type) == GS_HOME_OWNED && gs_home_holder(core, type, id, &holder) == 0 &&
           holder == core->origins.self &&
           (find_loan(core, type, id) != NULL ||
            (gs_home_recorded_holder(core, type, id, &holder) == 0 && holder != core->origins.self));
}

void gs_loans_claim(struct gs_core *core, const struct gs_write *write) {
    struct gs_homes_asked *asked = &core->homes->asked;
    for (uint32_t i = 0; i < write->change_count; i++) {
        const struct gs_write_change *it = &write->changes[i];
        if (it->home.length == 0 && !is_held_for_another(core, it->aggregate_type, it->aggregate_id)) {
            continue;
        }
        struct gs_home_wanted *wanted = gs_home_find_wanted(asked, it->aggregate_type, it->aggregate_id);
        wanted = wanted != NULL ? wanted : gs_home_add_wanted(asked, it->aggregate_type, it->aggregate_id);
        wanted->is_claimed = true;
        const struct gs_slice named = it->home.length > 0 ? it->home : gs_slice_make("", 0);
        (void)snprintf(wanted->named, sizeof wanted->named, "%.*s", (int)named.length, (const char *)named.bytes);
        gs_home_make_due(asked, wanted);
        struct gs_cell *cell = gs_cell_find(core, it->aggregate_type, it->aggregate_id);
        if (cell != NULL) {
            gs_cell_drop_view(core, cell); /* it names the lender */
        }
    }
}

struct share {
    const gs_origin *origin;
    int64_t rights;
};

static int find_share(void *context, const struct gs_rights *rights) {
    struct share *share = context;
    for (uint32_t i = 0; i < rights->count; i++) {
        share->rights =
            gs_origin_equal(&rights->holders[i].origin, share->origin) ? rights->holders[i].rights : share->rights;
    }
    return 1;
}

/* Returns the fewest rights that the writer has after any change that follows `draw`. It begins with `rights`. The
 * result is 0 if the counter has another draw, which builds on this one's total. */
static int64_t find_surplus(const struct gs_delta *delta, const struct gs_change *draw, int64_t rights) {
    int64_t surplus = draw->by - 1;
    for (const struct gs_change *it = delta->changes; it < delta->changes + delta->count; it++) {
        const bool adds = it == draw || it->kind == GS_OP_TAKEOVER || gs_op_has(it->kind, GS_OPS_CHANGES_SHARE);
        const int64_t by = adds ? it->by : it->kind == GS_OP_TRANSFER ? -it->by : 0;
        if (!gs_index_is_path(&it->path, &draw->path)) {
            continue;
        }
        if ((it->kind == GS_OP_DRAW && it != draw) || __builtin_add_overflow(rights, by, &rights)) {
            return 0;
        }
        surplus = it > draw && rights < surplus ? rights : surplus;
    }
    return surplus;
}

void gs_loan_limit_draws(const struct gs_aggregate *aggregate, struct gs_delta *delta) {
    for (uint32_t i = 0; i < delta->count; i++) {
        struct gs_change *draw = (struct gs_change *)&delta->changes[i];
        struct share share = {.origin = &delta->origin};
        if (draw->kind != GS_OP_DRAW) {
            continue;
        }
        (void)gs_aggregate_visit_rights_below(aggregate, &draw->path, find_share, &share);
        draw->by -= find_surplus(delta, draw, share.rights);
    }
}

/* Returns the lender that the record names, which points into `value`, or an empty slice. */
static struct gs_slice read_lender(const struct gs_cell *record, struct gs_buffer *value) {
    static const struct gs_slice field = {(const uint8_t *)GS_LENDER_FIELD, sizeof GS_LENDER_FIELD - 1};
    struct gs_reader reader;
    (void)gs_aggregate_field(record->aggregate, &(struct gs_path){.depth = 1, .names = &field}, value);
    gs_reader_init(&reader, value->bytes, value->length);
    const struct gs_slice lender = value->length > 0 ? gs_read_str(&reader, GS_REGION_NAME_MAX) : (struct gs_slice){0};
    return reader.error == 0 ? lender : (struct gs_slice){0};
}

bool gs_loan_is_recorded(const struct gs_cell *record) {
    struct gs_slice type;
    struct gs_buffer value = {0};
    const bool is_recorded = gs_home_names(gs_cell_type(record), &type) && read_lender(record, &value).length > 0;
    gs_buffer_close(&value);
    return is_recorded;
}

void gs_loans_follow(struct gs_core *core, const struct gs_cell *record) {
    struct gs_slice type;
    if (!gs_home_names(gs_cell_type(record), &type)) {
        return;
    }
    struct gs_homes_asked *asked = &core->homes->asked;
    struct gs_buffer value = {0};
    const struct gs_slice lender = read_lender(record, &value);
    struct gs_home_wanted *wanted = gs_home_find_wanted(asked, type, gs_cell_id(record));
    if (wanted == NULL && lender.length > 0) {
        wanted = gs_home_add_wanted(asked, type, gs_cell_id(record));
    }
    if (wanted != NULL && lender.length > 0) {
        if (core->mode.recovering) {
            asked->look_mono_ms = 0; /* queued entries could not be dropped below */
        } else {
            gs_home_make_due(asked, wanted);
        }
        (void)snprintf(wanted->lender, sizeof wanted->lender, "%.*s", (int)lender.length, (const char *)lender.bytes);
    } else if (wanted != NULL && core->mode.recovering && !wanted->is_due) {
        gs_home_drop_wanted(asked, wanted); /* serve.c does not run while the log is replayed */
    } else if (wanted != NULL) {
        wanted->lender[0] = '\0';
        wanted->is_missed = false;
        wanted->linger_mono_ms = 0;
    }
    gs_buffer_close(&value);
}

void gs_loan_note_missed(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    struct gs_home_wanted *loan = find_loan(core, type, id);
    if (loan != NULL) {
        loan->is_missed = true;
    }
}

void gs_loans_note_result(struct gs_core *core, const struct gs_write *write, int error) {
    for (uint32_t i = 0; i < write->change_count; i++) {
        const struct gs_write_change *change = &write->changes[i];
        struct gs_home_wanted *loan = find_loan(core, change->aggregate_type, change->aggregate_id);
        if (loan != NULL && change->kind == GS_WRITE_BACK) {
            loan->linger_mono_ms = error == GS_EVERSIONCONFLICT ? core->mono_ms + LINGER_MS : 0;
            gs_home_make_due(&core->homes->asked, loan);
        }
    }
}
