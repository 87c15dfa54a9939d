#include "node/core/timers/crashes.h"

#include "node/core/actions/definitions.h"
#include "node/core/exchange/update.h"
#include "node/core/replica.h"
#include "node/core/timers/attempt.h"
#include "node/core/timers/private.h"
#include "node/model/commands/call.h"

#include <globalstate/timers.h>

#include <sodium.h>
#include <string.h>

enum {
    TIMER_CRASHES_MAX = 2,
    ACTION_CRASHES_MAX = 4,
    RECORD_SIZE = sizeof(struct gs_timer_identity), /* one for each crash, the oldest first */
    RECORDS_MAX = 1024
};

static void mix(uint8_t hash[GS_WORK_HASH_SIZE], const void *bytes, size_t length) {
    uint8_t key[crypto_shorthash_KEYBYTES] = {0};
    memcpy(key, hash, GS_WORK_HASH_SIZE);
    (void)crypto_shorthash(hash, length > 0 ? bytes : key, length, key);
}

static void identify_action(struct gs_core *core, struct gs_slice name, struct gs_timer_identity *identity) {
    const struct gs_action_definition *definition = gs_actions_definition(core, name);
    const char *version = core->config.version != NULL ? core->config.version : "";
    memset(identity->action, 0, sizeof identity->action);
    if (definition != NULL) {
        memcpy(identity->action, definition->hash, sizeof identity->action);
    }
    mix(identity->action, name.bytes, name.length);
    mix(identity->action, version, strlen(version));
}

struct gs_timer_identity gs_timer_identify(struct gs_core *core, struct gs_slice name, const struct gs_timer *timer) {
    struct gs_timer_identity identity = {0};
    identify_action(core, timer->action, &identity);
    mix(identity.timer, name.bytes, name.length);
    mix(identity.timer, timer->args.bytes, timer->args.length);
    mix(identity.timer, timer->player.bytes, timer->player.length);
    return identity;
}

void gs_timer_crashes_begin_work(struct gs_core *core, const struct gs_command *command) {
    const struct gs_action_call *call = command->request.write.call;
    if (call != NULL && call->timer.length > 0) {
        struct gs_timer_attempt *attempt = command->owner;
        identify_action(core, gs_call_action(call), &attempt->identity); /* it may have changed during a wait */
        gs_work_begin_action(gs_call_action(call), &attempt->identity);
    } else if (call != NULL) {
        gs_work_begin_action(gs_call_action(call), NULL);
    }
}

const char *gs_timer_crashes_reason(const struct gs_core *core, const struct gs_timer_identity *timer) {
    const struct gs_buffer *records = &core->timers->crashes;
    uint32_t of_timer = 0;
    uint32_t of_action = 0;
    for (size_t at = 0; at < records->length; at += RECORD_SIZE) {
        of_timer += memcmp(records->bytes + at, timer, RECORD_SIZE) == 0 ? 1 : 0;
        of_action += memcmp(records->bytes + at, timer->action, sizeof timer->action) == 0 ? 1 : 0;
    }
    if (of_timer >= TIMER_CRASHES_MAX) {
        return "the timer has crashed this node twice in a row, and is disabled until its action changes";
    }
    return of_action >= ACTION_CRASHES_MAX
               ? "timers of this action have crashed this node four times, and are disabled until the action changes"
               : NULL;
}

void gs_timer_crashes_restore(struct gs_core *core, struct gs_slice bytes) {
    struct gs_buffer *records = &core->timers->crashes;
    const size_t count = bytes.length / RECORD_SIZE;
    records->length = 0;
    gs_buffer_append(records, bytes.bytes, (count < RECORDS_MAX ? count : RECORDS_MAX) * RECORD_SIZE);
}

static void remove_record(struct gs_buffer *records, size_t at) {
    records->length -= RECORD_SIZE;
    memmove(records->bytes + at, records->bytes + at + RECORD_SIZE, records->length - at);
}

void gs_timer_crashes_add(struct gs_core *core, const struct gs_timer_identity *timer, struct gs_slice *ret_note) {
    struct gs_buffer *records = &core->timers->crashes;
    if (records->length / RECORD_SIZE == RECORDS_MAX) {
        remove_record(records, 0);
    }
    gs_buffer_append(records, timer, RECORD_SIZE);
    *ret_note = gs_slice_make(records->bytes, records->length);
}

void gs_timer_crashes_reset(struct gs_core *core, const struct gs_timer_identity *timer) {
    struct gs_buffer *records = &core->timers->crashes;
    const size_t before = records->length;
    for (size_t end = before; end > 0; end -= RECORD_SIZE) {
        if (memcmp(records->bytes + end - RECORD_SIZE, timer, RECORD_SIZE) == 0) {
            remove_record(records, end - RECORD_SIZE);
        }
    }
    if (records->length < before) {
        struct gs_buffer note = {0};
        gs_buffer_append(&note, records->bytes, records->length);
        gs_update_note(&core->later, GS_NOTE_TIMER_CRASHES, &note);
    }
}
