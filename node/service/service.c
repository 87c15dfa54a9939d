#include "node/service/service.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"
#include "node/history/seasons.h"
#include "node/service/access/audit.h"
#include "node/service/access/audit_reason.h"
#include "node/service/access/budget.h"
#include "node/service/access/handshake.h"
#include "node/service/access/provider.h"
#include "node/service/access/retry.h"
#include "node/service/actions/failures.h"
#include "node/service/actions/rejections.h"
#include "node/service/admin/development.h"
#include "node/service/context.h"
#include "node/service/diagnosis/reports.h"
#include "node/service/diagnosis/storage.h"
#include "node/service/diagnosis/timeline.h"
#include "node/service/diagnosis/timing.h"
#include "node/service/request/deadline.h"
#include "node/service/request/encoding.h"
#include "node/service/request/problem.h"
#include "node/service/router.h"
#include "node/service/rules/backtest_jobs.h"
#include "node/service/subscriptions/queues.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { QUEUED_US = 1000 /* a request that takes less to reach the service has not waited */ };

static int open_access(struct gs_service *service, const struct gs_service_config *config, struct gs_problem *problem) {
    uint8_t secret[16];
    randombytes_buf(secret, sizeof secret);
    service->auth_off = config->auth.off;
    service->access_log.level = config->log;
    service->address_limit = config->address_rate > 0 ? gs_rate_limit_new(config->address_rate, secret) : NULL;
    service->subject_limit = config->subject_rate > 0 ? gs_rate_limit_new(config->subject_rate, secret) : NULL;
    service->reason_limit = gs_rate_limit_new(GS_AUDIT_REASON_RATE, secret);
    service->player_limit = config->player_rate > 0 ? gs_rate_limit_new(config->player_rate, secret) : NULL;
    const uint32_t query_rate = config->player_rate < GS_RATE_MAX / 2 ? 2 * config->player_rate : GS_RATE_MAX;
    service->player_query_limit = query_rate > 0 ? gs_rate_limit_new(query_rate, secret) : NULL;
    service->player_rate = config->player_rate;
    service->player_quotas = gs_player_quotas_new();
    service->accounts = gs_accounts_new(&config->player_budgets);
    int error = config->trusted_proxies != NULL
                    ? gs_trusted_proxies_parse(config->trusted_proxies, &service->trusted_proxies, problem)
                    : 0;
    if (error == 0 && config->cors_origins != NULL) {
        error = gs_cors_parse(config->cors_origins, &service->cors, problem);
    }
    return error != 0 ? error : gs_keyring_open(&service->keyring, &config->auth, problem);
}

int gs_service_check_access(const char *trusted_proxies, const char *cors_origins, struct gs_problem *problem) {
    const int error = gs_trusted_proxies_parse(trusted_proxies, &(struct gs_trusted_proxies){0}, problem);
    return error != 0 ? error : gs_cors_parse(cors_origins, &(struct gs_cors){0}, problem);
}

static int open_service(struct gs_service *service, const struct gs_service_config *config,
                        struct gs_problem *problem) {
    service->gateway = config->gateway;
    service->controls = config->controls;
    service->lease = config->lease;
    service->handover_grace_ms = config->handover_grace_ms;
    service->audit = config->audit;
    service->finding = config->finding;
    service->scripts = config->scripts;
    service->analyze = config->analyze;
    service->priority = config->priority != NULL ? *config->priority : (struct gs_priority){0};
    service->long_waits.max = config->waits_max;
    service->requests_max = 4 * config->waits_max;
    service->pipelined_waits.max = GS_PIPELINED_WAITS_MAX;
    snprintf(service->region, sizeof service->region, "%s", config->region);
    snprintf(service->version, sizeof service->version, "%s", config->version != NULL ? config->version : "");
    snprintf(service->commit, sizeof service->commit, "%s", config->commit != NULL ? config->commit : "");
    service->has_streams = config->has_streams;
    service->shard = config->shard;
    gs_shard_format(config->shard, service->shard_text);
    service->started_ms = gs_wall_ms();
    randombytes_buf(&service->request_id_seed, sizeof service->request_id_seed);
    gs_request_waits_init(&service->waits);
    service->disk_pool = gs_disk_pool_new(&service->priority);
    service->backtests = gs_backtest_jobs_new();
    service->seasons = gs_seasons_new();
    service->tickets = gs_tickets_new();
    service->failures = gs_failures_new();
    service->rejections = gs_rejections_new();
    service->timings = gs_timings_new();
    service->reports = gs_reports_new(service, config);
    service->queues = gs_queues_new(service->gateway, service->region);
    if (service->reports == NULL) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "the report of the settings is not valid JSON");
    }
    int error = gs_query_patterns_open(&service->query_patterns, problem);
    error = error != 0 ? error : open_access(service, config, problem);
    if (error == 0 && !config->auth.off && config->auth.provider_issuer != NULL) {
        error = gs_provider_new(&config->provider, &service->keyring, service->lease, &service->provider, problem);
    }
    if (error == 0 && ((service->timeline = gs_timeline_new(service)) == NULL ||
                       (service->storage = gs_storage_new(config)) == NULL)) {
        error = gs_problem_set(problem, GS_ENOMEM, NULL, "cannot start the threads that measure the node");
    }
    /* This comes last: it makes a background thread wait for the core, whose loop may not be running yet. */
    if (error == 0 && config->retention != NULL) {
        gs_queues_set_retention(service->queues, config->retention);
    }
    return error;
}

int gs_service_new(const struct gs_service_config *config, struct gs_service **ret_service,
                   struct gs_problem *problem) {
    GS_ASSERT(config->gateway != NULL);
    if (!gs_region_name_valid(config->region, strlen(config->region))) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "\"%s\" is not a valid region name", config->region);
    }
    if (sodium_init() < 0) {
        return gs_problem_set(problem, GS_EIO, NULL, "libsodium could not be initialized");
    }
    struct gs_service *service = calloc(1, sizeof *service);
    int error = open_service(service, config, problem);
    if (error != 0) {
        gs_service_free(service);
        return error;
    }
    *ret_service = service;
    return 0;
}

void gs_service_stop(struct gs_service *service) {
    if (service != NULL) {
        gs_request_waits_stop(&service->waits);
        gs_backtest_jobs_end(service->backtests);
        gs_queues_end(service->queues);
    }
}

bool gs_service_drain(struct gs_service *service) {
    gs_request_waits_stop(&service->waits);
    return atomic_load(&service->metrics.under_way) == 0;
}

void gs_service_free(struct gs_service *service) {
    if (service == NULL) {
        return;
    }
    GS_ASSERT(atomic_load(&service->metrics.under_way) == 0);
    gs_service_stop(service);
    gs_disk_pool_free(service->disk_pool);
    gs_timeline_free(service->timeline);
    gs_storage_free(service->storage);
    gs_timings_free(service->timings);
    gs_reports_free(service->reports);
    gs_backtest_jobs_free(service->backtests);
    gs_seasons_free(service->seasons);
    gs_queues_free(service->queues);
    gs_tickets_free(service->tickets);
    gs_failures_free(service->failures);
    gs_rejections_free(service->rejections);
    gs_rate_limit_free(service->address_limit);
    gs_rate_limit_free(service->subject_limit);
    gs_rate_limit_free(service->reason_limit);
    gs_provider_free(service->provider);
    gs_rate_limit_free(service->player_limit);
    gs_rate_limit_free(service->player_query_limit);
    gs_player_quotas_free(service->player_quotas);
    gs_accounts_free(service->accounts);
    gs_keyring_close(&service->keyring);
    gs_query_patterns_close(&service->query_patterns);
    gs_request_waits_destroy(&service->waits);
    free(service);
}

int gs_service_set_keys(struct gs_service *service, const struct gs_auth_config *auth, struct gs_problem *problem) {
    return gs_keyring_replace(&service->keyring, auth, problem);
}

void gs_service_reload_provider(struct gs_service *service) {
    if (service->provider != NULL) {
        gs_key_fetcher_reload(gs_provider_fetcher(service->provider));
    }
}

bool gs_service_authenticates(const struct gs_service *service) {
    return !service->auth_off;
}

bool gs_service_is_fenced(const struct gs_service *service) {
    struct gs_node_status status;
    gs_gateway_status(service->gateway, &status);
    return status.core.suspension.is_fenced;
}

const char *gs_service_shard(const struct gs_service *service) {
    return service->shard_text;
}

void gs_service_adopt_thread(const struct gs_service *service) {
    gs_priority_serve(&service->priority);
}

void gs_service_set_loading(struct gs_service *service, bool is_loading) {
    atomic_store(&service->is_loading, is_loading);
}

void gs_service_set_front_metrics(struct gs_service *service, void (*write)(void *context, struct gs_buffer *out),
                                  void *context) {
    service->write_front_metrics = write;
    service->front_metrics_context = context;
}

static void attach(struct gs_service *service, struct gs_caller *caller, struct gs_request *request) {
    GS_ASSERT(request->service == NULL);
    GS_ASSERT(request->head.method != NULL || request->fault.problem.code != 0);
    request->service = service;
    request->caller = caller;
    caller->previous_request_us = caller->request_us;
    caller->request_us = request->begun_us;
    gs_request_set_id(request);
    gs_request_find_client(request);
}

static void detach(struct gs_request *request) {
    gs_response_close(&request->response);
    gs_credentials_release(request->credentials);
    request->credentials = NULL;
    request->principal = NULL;
    if (request->audited != NULL) {
        gs_buffer_close(&request->audited->spans);
    }
    gs_arena_close(&request->arena);
}

static void confirm_audit(struct gs_request *request) {
    request->steps.waiting = GS_AWAIT_NONE;
    if (gs_request_audit_check(request) != 0) {
        gs_fault_respond(request, &request->fault, &request->response);
        gs_response_encode(request);
    }
}

/* A stream that fails has sent its status already, so it just ends. Returns GS_PENDING if the response must wait for
 * its audit entry. */
static int finish(struct gs_request *request, int error) {
    gs_player_release(&request->claim);
    if (error != 0 && request->response.streamed) {
        request->fault = (struct gs_fault){0};
    } else if (error != 0) {
        gs_retry_correct_fault(request);
        gs_request_mark_load(request, &request->fault);
        gs_fault_respond(request, &request->fault, &request->response);
        gs_router_write_allow(request);
        gs_request_record_rejection(request);
    }
    gs_response_encode(request);
    if (request->has_waited) {
        gs_timing_lap(&request->timing, GS_TIMING_WORK);
    }
    if (request->head.method != NULL && gs_request_audit(request, request->response.status,
                                                         request->fault.problem.code != 0 ? &request->fault : NULL)) {
        request->steps.waiting = GS_AWAIT_AUDIT;
        return GS_PENDING;
    }
    confirm_audit(request);
    return 0;
}

static enum gs_request_status report(struct gs_request *request, int result) {
    if (request->steps.waiting == GS_AWAIT_AUDIT) {
        confirm_audit(request);
    } else if (result != GS_PENDING) {
        result = finish(request, result);
    }
    enum gs_await_kind waiting = request->steps.waiting;
    if (request->budget.account != NULL) {
        gs_budget_suspend(request, result != GS_PENDING || waiting == GS_AWAIT_OUTPUT);
    }
    return result != GS_PENDING         ? GS_REQUEST_DONE
           : waiting == GS_AWAIT_BODY   ? GS_REQUEST_NEEDS_BODY
           : waiting == GS_AWAIT_OUTPUT ? GS_REQUEST_HAS_OUTPUT
                                        : GS_REQUEST_SUSPENDED;
}

enum gs_request_status gs_service_submit(struct gs_service *service, struct gs_caller *caller,
                                         struct gs_request *request, struct gs_completion completion) {
    GS_ASSERT(completion.wake != NULL);
    attach(service, caller, request);
    request->timing.mark_us = request->begun_us;
    gs_timing_lap(&request->timing, GS_TIMING_QUEUE);
    request->has_waited = request->timing.us[GS_TIMING_QUEUE] >= QUEUED_US;
    gs_deadline_read(request);
    request->steps.completion = completion;
    atomic_fetch_add_explicit(&service->metrics.under_way, 1, memory_order_relaxed);
    gs_step_push(request, gs_router_dispatch);
    return report(request, gs_steps_run(request, request->fault.problem.code));
}

enum gs_request_status gs_service_resume(struct gs_request *request) {
    if (request->budget.account != NULL) {
        gs_budget_resume(request);
    }
    return report(request, request->steps.waiting == GS_AWAIT_AUDIT ? 0 : gs_steps_resume(request));
}

enum gs_request_status gs_service_resume_on_pool(struct gs_request *request) {
    GS_ASSERT(request->steps.waiting == GS_AWAIT_BODY && request->fault.problem.code == 0);
    if (request->budget.account != NULL) {
        gs_budget_resume(request);
    }
    gs_timing_lap(&request->timing, request->steps.timing_kind);
    gs_step_time_as(request, GS_TIMING_WORK);
    return report(request, gs_steps_run(request, gs_await_disk(request, NULL)));
}

void gs_service_release(struct gs_request *request) {
    GS_ASSERT(request->steps.waiting == GS_AWAIT_NONE);
    struct gs_service *service = request->service;
    uint64_t duration_us = gs_mono_us() - request->begun_us;
    int status = request->response.status;
    int error = request->fault.problem.code;
    const bool is_listed = request->route != NULL && !gs_route_is_development(request->route);
    gs_metrics_count(&service->metrics, is_listed ? (size_t)(request->route - gs_routes) : GS_METRIC_ROUTES, status,
                     duration_us);
    if (is_listed) {
        gs_timeline_count(service->timeline, request->route, duration_us);
        gs_timings_count(service->timings, request, request->begun_us + duration_us);
    }
    gs_access_log_write(&service->access_log, request, status, error != 0 ? gs_fault_info(error).name : NULL,
                        duration_us);
    detach(request);
    atomic_fetch_sub_explicit(&service->metrics.under_way, 1, memory_order_relaxed);
}

void gs_service_note_queued(struct gs_request *request) {
    gs_timing_lap(&request->timing, request->steps.timing_kind);
    request->steps.timing_kind = GS_TIMING_QUEUE;
}

void gs_service_cancel(struct gs_request *request) {
    request->cancelled = true;
    gs_steps_interrupt(request);
}

void gs_service_expire(struct gs_request *request) {
    gs_steps_interrupt(request);
}

uint64_t gs_service_deadline(const struct gs_request *request) {
    return gs_service_is_cancellable(request) ? request->steps.deadline_ms : 0;
}

bool gs_service_is_cancellable(const struct gs_request *request) {
    return request->steps.waiting == GS_AWAIT_SIGNAL;
}

int gs_service_admit(struct gs_service *service, struct gs_caller *caller, struct gs_request *request,
                     struct gs_slice ticket) {
    GS_ASSERT(!caller->admitted && request->head.method != NULL);
    attach(service, caller, request);
    int error = request->fault.problem.code;
    error = error != 0 ? error : gs_handshake_check(request, ticket, &request->fault);
    caller->admitted = error == 0;
    caller->needs_token = ticket.bytes != NULL && !service->auth_off;
    caller->client = request->client;
    return error;
}

void gs_service_conclude_admission(struct gs_request *request) {
    gs_handshake_audit(request);
    detach(request);
}

int gs_service_renew(struct gs_service *service, struct gs_caller *caller, struct gs_slice token,
                     struct gs_fault *fault) {
    GS_ASSERT(caller->admitted);
    struct gs_caller renewed = {.peer = ""};
    struct gs_request request;
    gs_request_init(&request, &(struct gs_request_head){.method = "GET", .path = "/stream"}, NULL);
    attach(service, &renewed, &request);
    request.client = caller->client;
    int error = gs_handshake_check_renewal(&request, token, gs_caller_principal(caller), &request.fault);
    if (error == 0) {
        gs_credentials_release(caller->credentials);
        caller->credentials = gs_credentials_retain(renewed.credentials);
        caller->needs_token = false;
    }
    gs_service_conclude_admission(&request);
    gs_caller_close(&renewed);
    *fault = request.fault;
    return error;
}
