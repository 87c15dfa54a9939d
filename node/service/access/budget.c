#include "node/service/access/budget.h"

#include "node/model/commands/call.h"
#include "node/service/access/caller.h"
#include "node/service/access/payer.h"
#include "node/service/context.h"

enum {
    WAITING_WRITES_GUARANTEED = 2, /* further writes of a player wait only while half of the places are free */
    STORED_BYTES_PER_US = 10, /* signing, storing, indexing and checkpoints are batched, so their time is estimated */
    OP_BYTES = 32,            /* an estimate of an operation without its value */
    RECORD_BYTES = 256,       /* an estimate of the event that records a rejection or a draw */
    FREE_GROWTH = 256         /* bytes of each write, so that a chat line or a position is never counted */
};

void gs_budget_begin(struct gs_request *request) {
    request->budget.account = gs_credentials_account(request->credentials);
    gs_budget_resume(request);
}

void gs_budget_resume(struct gs_request *request) {
    request->budget.resumed_us = gs_account_begin_work(request->budget.account);
}

static size_t count_content(const struct gs_request *request) {
    const struct gs_response *response = &request->response;
    const bool has_content = response->status != 204 && response->status != 304 && request->method != GS_METHOD_HEAD;
    return has_content ? gs_response_length(response) : 0;
}

/* A rejection by a budget is free. Otherwise a client that retries at once would never get out of debt. */
void gs_budget_suspend(struct gs_request *request, bool has_output) {
    if (has_output && request->fault.problem.code == GS_ERATE && !request->budget.has_response) {
        return;
    }
    gs_account_end_work(request->budget.account, request->budget.resumed_us);
    if (has_output) {
        gs_account_charge_sent(request->budget.account, count_content(request));
    }
}

static bool may_have_written(const struct gs_command *command) {
    if (command->error != 0) {
        return command->error == GS_EUNCERTAIN || command->error == GS_ENOTSTORED || command->error == GS_ESHUTDOWN;
    }
    const struct gs_write_result *result = &command->result.write.items[0];
    return result->error == 0 && !result->replayed && !(result->unchanged && command->request.write.call != NULL);
}

/* Estimates the size of a request that would make the same write as an action has. */
static size_t count_written(const struct gs_write *write) {
    size_t bytes = write->detached.length;
    for (uint32_t i = 0; i < write->change_count; i++) {
        const struct gs_write_change *change = &write->changes[i];
        bytes += change->aggregate_type.length + change->aggregate_id.length + change->document.length;
        for (uint32_t j = 0; j < change->op_count; j++) {
            bytes += OP_BYTES + change->ops[j].value.length;
        }
    }
    return bytes;
}

static void charge_stored(struct gs_account *account, size_t reserved, const struct gs_command *command) {
    const struct gs_write_result *result = &command->result.write.items[0];
    const size_t bytes = command->request.write.call != NULL ? count_written(command->request.write.writes) : reserved;
    if (bytes > reserved) {
        gs_account_charge_write(account, bytes - reserved);
    }
    gs_account_charge_time(account, bytes / STORED_BYTES_PER_US);
    if (result->added_bytes > FREE_GROWTH) {
        gs_account_charge_growth(account, result->added_bytes - FREE_GROWTH);
    }
}

static void charge_draw(struct gs_account *account, const struct gs_action_call *call) {
    if (call != NULL && call->progress.draw.has_written) {
        gs_account_charge_write(account, RECORD_BYTES);
    }
}

static void charge_timer(void *context, struct gs_slice player, uint64_t busy_us, const struct gs_command *command) {
    struct gs_account *account = gs_account_open(context, player);
    gs_account_charge_time(account, busy_us);
    charge_draw(account, command->request.write.call);
    if (command->error == 0 && may_have_written(command)) {
        charge_stored(account, 0, command);
    }
    gs_account_release(account);
}

static uint64_t find_debt_ms(void *context, struct gs_slice player) {
    struct gs_account *account = gs_account_open(context, player);
    const uint64_t debt_us = gs_account_debt_us(account);
    gs_account_release(account);
    return debt_us / 1000;
}

struct gs_payer gs_service_payer(const struct gs_service *service) {
    return (struct gs_payer){.context = service->accounts, .charge = charge_timer, .debt_ms = find_debt_ms};
}

static int settle_write(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_command *command = gs_step_result(request);
    struct gs_account *account = request->budget.account;
    (void)response, (void)fault;
    (void)gs_account_count_writes(account, -1);
    charge_draw(account, command->request.write.call);
    if (command->error == 0 && command->result.write.items[0].records_rejection) {
        gs_account_charge_write(account, RECORD_BYTES);
        gs_account_charge_time(account, RECORD_BYTES / STORED_BYTES_PER_US);
    } else if (!may_have_written(command)) {
        gs_account_refund_write(account, request->body.length);
    } else if (command->result.write.items != NULL && !command->result.write.items[0].is_volatile) {
        charge_stored(account, request->body.length, command);
    }
    if (command->error == 0 && command->result.write.items[0].exceeds_budget) {
        gs_account_note_rejection(account, GS_BUDGET_AGGREGATE_BYTES);
    }
    return 0;
}

/* The state is the rejection by the daily budget. */
static int reject_unless_replayed(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_fault *rejection = request->state;
    (void)response;
    if (gs_step_result(request)->error != GS_ENOTFOUND) {
        return 0;
    }
    *fault = *rejection;
    return fault->problem.code;
}

static void reserve_write(struct gs_request *request, struct gs_command *command) {
    struct gs_fault rejection = {0};
    if (gs_account_reserve_write(request->budget.account, request->body.length, &rejection) == 0) {
        if (gs_account_count_writes(request->budget.account, 1) > WAITING_WRITES_GUARANTEED) {
            command->waits_max /= 2;
        }
        gs_step_push(request, settle_write);
        return;
    }
    void *state = request->state;
    command->request.write.only_replays = true;
    request->state = gs_arena_copy(&request->arena, &rejection, sizeof rejection);
    gs_step_push(request, reject_unless_replayed);
    request->state = state;
}

void gs_budget_attach(struct gs_request *request, struct gs_command *command) {
    const bool is_write = command->kind == GS_COMMAND_WRITE;
    command->meter = gs_account_meter(request->budget.account);
    command->needs_budget = !request->budget.has_write && !request->response.streamed;
    request->budget.has_write = request->budget.has_write || is_write;
    if (is_write && !command->request.write.only_replays) {
        reserve_write(request, command);
    }
}

int gs_budget_fit_response(struct gs_request *request, struct gs_fault *fault) {
    if (request->budget.has_response) { /* the handler has applied the budget itself */
        return 0;
    }
    const size_t bytes = count_content(request);
    int error = bytes > 0 ? gs_account_admit_response(request->budget.account, bytes, &fault->problem) : 0;
    request->budget.has_response = true;
    if (error != 0 && request->budget.has_write) {
        request->response.status = 204;
        gs_buffer_close(&request->response.body);
        return 0;
    }
    return error;
}

struct wait {
    struct gs_account *account; /* NULL: the wait was rejected */
    uint32_t pool;
};

static void end_wait(void *state) {
    const struct wait *wait = state;
    if (wait->account != NULL) {
        gs_account_end_query(wait->account, wait->pool);
    }
}

int gs_budget_begin_wait(struct gs_request *request, struct gs_fault *fault) {
    if (request->budget.account == NULL || request->budget.has_wait) {
        return 0;
    }
    void *state = request->state;
    struct wait *wait = gs_step_state(request, sizeof *wait, end_wait);
    request->state = state;
    wait->pool = gs_request_is_pipelined(request) ? 0 : gs_request_waits_max(request);
    int error = gs_account_begin_query(request->budget.account, wait->pool, &fault->problem);
    if (error == 0) {
        wait->account = request->budget.account;
        request->budget.has_wait = true;
    }
    return error;
}
