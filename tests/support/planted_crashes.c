/* Plants crashes in the program globalstate_crashing, which is linked with --wrap for the symbols below.
 *
 * A text "plant_FAULT" causes the fault (see `plant`) if it is the reason of an action's rejection, or is in the source
 * of an action after "compile:". So does an event type "check.plant_FAULT" in a check, and "apply.plant_FAULT" when the
 * event is applied from a peer or from the log. A rejection "plant_if_set" uses the fault in TEST_PLANTED, if any. */
#define _GNU_SOURCE /* memmem */
#include "gossip/batch.h"
#include "node/base/assertion.h"
#include "node/script/action.h"
#include "node/script/script.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct gs_core;

extern const struct gs_script_calls real_calls __asm__("__real_gs_script_calls");
struct gs_script_calls planted_calls __asm__("__wrap_gs_script_calls");
int real_apply(struct gs_core *core, const struct gs_batch_head *head,
               const struct gs_event *events) __asm__("__real_gs_events_apply");
int planted_apply(struct gs_core *core, const struct gs_batch_head *head,
                  const struct gs_event *events) __asm__("__wrap_gs_events_apply");

static int *volatile nowhere;
static void (*volatile no_function)(void);
static volatile bool is_endless = true;

static bool has(struct gs_slice text, const char *prefix, const char *fault) {
    char word[64];
    const int length = snprintf(word, sizeof word, "%splant_%s", prefix, fault);
    return text.length > 0 && memmem(text.bytes, text.length, word, (size_t)length) != NULL;
}

/* NOLINTNEXTLINE(misc-no-recursion) */
__attribute__((noinline)) static int overflow(const volatile char *outer) {
    volatile char frame[256] = {outer[0]};
    return is_endless ? overflow(frame) + frame[1] : 0;
}

__attribute__((noinline)) static void plant(struct gs_slice text, const char *prefix) {
    if (has(text, prefix, "null")) {
        *nowhere = 1; /* the planted fault */
    } else if (has(text, prefix, "jump")) {
        no_function = (void (*)(void))1; /* NOLINT(performance-no-int-to-ptr) */
        no_function();
    } else if (has(text, prefix, "overflow")) {
        (void)overflow("");
    } else if (has(text, prefix, "memory")) {
        nowhere = malloc(PTRDIFF_MAX);
    } else if (has(text, prefix, "kill")) {
        (void)raise(SIGKILL);
    } else if (has(text, prefix, "hang")) {
        (void)fputs("planted hang\n", stderr);
        while (is_endless) {
            (void)pause();
        }
    }
    GS_ASSERT(!has(text, prefix, "assertion"));
}

static int run_action(const struct gs_script *script, const struct gs_script_call *call,
                      struct gs_script_outcome *outcome, struct gs_problem *problem) {
    const int error = real_calls.run_action(script, call, outcome, problem);
    const char *chosen = getenv("TEST_PLANTED");
    const bool is_chosen = chosen != NULL && has(outcome->reason, "", "if_set");
    plant(is_chosen ? gs_slice_make(chosen, strlen(chosen)) : outcome->reason, "");
    return error;
}

static int compile_action(struct gs_scripts *scripts, struct gs_slice source, struct gs_slice libraries,
                          bool has_one_key_form, struct gs_script **ret_script, struct gs_script_location *location,
                          struct gs_problem *problem) {
    plant(source, "compile:");
    return real_calls.compile_action(scripts, source, libraries, has_one_key_form, ret_script, location, problem);
}

static int run_check(const struct gs_script *script, const struct gs_script_source *before,
                     const struct gs_script_source *after, const struct gs_script_event *event,
                     struct gs_script_result *ret_result, struct gs_problem *problem) {
    plant(event->event_type, "check.");
    return real_calls.run(script, before, after, event, ret_result, problem);
}

__attribute__((constructor)) static void replace_calls(void) {
    planted_calls = real_calls;
    planted_calls.run_action = run_action;
    planted_calls.compile_action = compile_action;
    planted_calls.run = run_check;
}

int planted_apply(struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events) {
    for (uint32_t i = 0; i < head->count; i++) {
        plant(events[i].event_type, "apply.");
    }
    return real_apply(core, head, events);
}
