/* The HTTP server before a fake gateway, for tests over raw sockets:
 *
 *     http_server REGION KEY=VALUE…      listen, threads, request-timeout, idle-timeout, rate-address, rate-subject,
 *                                        trusted-proxies, cors-origins, log (all), secret, public-key (64 hex
 *                                        digits), issuer, audience, auth (off), standby (on), shard (I/N),
 *                                        connections, loops, unsent-bytes
 *     http_server --describe             prints a JSON document of all routes and problem codes, for tests/openapi
 *
 * Prints "port N" once it listens, and serves until its standard input ends. Exit status 3 and a line on standard error
 * if it cannot start. */
#include "node/front/http/server.h"
#include "node/history/finding.h"
#include "node/runtime/lease/lease.h"
#include "node/runtime/recovery/shard_settings.h"
#include "node/script/script.h"
#include "node/service/route.h"
#include "node/store/audit/audit.h"
#include "tests/support/fake_gateway.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct options {
    struct gs_http_config http;
    struct gs_service_config service;
    uint8_t public_key[GS_JWT_PUBLIC_KEY_SIZE];
};

static bool set_key(struct options *options, const char *hex) {
    size_t length = 0;
    if (sodium_hex2bin(options->public_key, sizeof options->public_key, hex, strlen(hex), NULL, &length, NULL) != 0) {
        return false;
    }
    options->service.auth.public_key = gs_slice_make(options->public_key, length);
    return true;
}

static bool set_option(struct options *options, const char *name, size_t length, const char *value) {
    struct gs_http_config *http = &options->http;
    struct gs_service_config *service = &options->service;
#define IS(text) (strlen(text) == length && memcmp(name, text, length) == 0)
    if (IS("listen")) {
        http->listen = value;
    } else if (IS("threads")) {
        http->threads = (uint32_t)strtoul(value, NULL, 10);
    } else if (IS("connections")) {
        http->connections = (uint32_t)strtoul(value, NULL, 10);
    } else if (IS("loops")) {
        http->loops = (uint32_t)strtoul(value, NULL, 10);
    } else if (IS("unsent-bytes")) {
        http->unsent_bytes = (uint32_t)strtoul(value, NULL, 10);
    } else if (IS("request-timeout")) {
        http->request_timeout_ms = (uint32_t)strtoul(value, NULL, 10);
    } else if (IS("idle-timeout")) {
        http->idle_timeout_ms = (uint32_t)strtoul(value, NULL, 10);
    } else if (IS("rate-address")) {
        service->address_rate = (uint32_t)strtoul(value, NULL, 10);
    } else if (IS("rate-subject")) {
        service->subject_rate = (uint32_t)strtoul(value, NULL, 10);
    } else if (IS("trusted-proxies")) {
        service->trusted_proxies = value;
    } else if (IS("cors-origins")) {
        service->cors_origins = value;
    } else if (IS("log")) {
        service->log = strcmp(value, "all") == 0 ? GS_ACCESS_LOG_ALL : GS_ACCESS_LOG_ERRORS;
    } else if (IS("secret")) {
        service->auth.secret = gs_slice_make(value, strlen(value));
    } else if (IS("public-key")) {
        return set_key(options, value);
    } else if (IS("issuer")) {
        service->auth.issuer = value;
    } else if (IS("audience")) {
        service->auth.audience = value;
    } else if (IS("auth")) {
        service->auth.off = strcmp(value, "off") == 0;
    } else if (IS("standby")) { /* The lease is never started, so it opens no connection. */
        return gs_lease_new("postgres://", 5000, &(struct gs_shard_settings){0}, &service->lease, NULL) == 0;
    } else if (IS("shard")) {
        return gs_shard_parse(gs_slice_make(value, strlen(value)), &service->shard);
    } else {
        return false;
    }
#undef IS
    return true;
}

static void describe_routes(void) {
    printf("{\"routes\":[");
    for (size_t i = 0; i < gs_route_count; i++) {
        const struct gs_route *route = &gs_routes[i];
        const char *scope = route->scopes == GS_SCOPE_ANY ? "any" : gs_scope_name(route->scopes);
        printf("%s{\"methods\":%u,\"path\":\"%s\",\"scope\":\"%s\",\"body\":%s,\"parameters\":\"", i > 0 ? "," : "",
               (unsigned)route->methods, route->path, route->scopes != 0 ? scope : "",
               route->takes_body ? "true" : "false");
        for (size_t k = 0; k < route->parameter_count; k++) {
            printf("%s%s", k > 0 ? " " : "", route->parameters[k].name);
        }
        printf("\"}");
    }
}

static void describe_codes(void) {
    static const int codes[] = {
#define CODE(id, ...) id,
        GS_ERROR_TABLE(CODE) GS_FAULT_TABLE(CODE)
#undef CODE
    };
    printf("],\"codes\":[");
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        struct gs_fault_info info = gs_fault_info(codes[i]);
        printf("%s[\"%s\",%d]", i > 0 ? "," : "", info.name, info.status);
    }
    printf("]}\n");
}

int main(int argc, char **argv) {
    if (argc == 2 && strcmp(argv[1], "--describe") == 0) {
        describe_routes();
        describe_codes();
        return 0;
    }
    struct options options = {.http = {.listen = "127.0.0.1:0", .threads = 32},
                              .service = {.region = argc > 1 ? argv[1] : ""}};
    for (int i = 2; i < argc; i++) {
        const char *equals = strchr(argv[i], '=');
        if (equals == NULL || !set_option(&options, argv[i], (size_t)(equals - argv[i]), equals + 1)) {
            fprintf(stderr, "http_server: what is %s?\n", argv[i]);
            return 2;
        }
    }
    struct gs_problem problem = {0};
    struct gs_http_server *server = NULL;
    options.service.waits_max = gs_http_waits_max(&options.http);
    options.service.scripts = &gs_script_calls;
    options.service.gateway = fake_gateway_new(options.service.region, options.service.shard);
    if (gs_audit_open("memory:", NULL, 0, &options.service.audit, &problem) != 0) {
        fprintf(stderr, "%s\n", problem.detail);
        return 3;
    }
    if (options.service.gateway != NULL &&
        gs_finding_start(NULL, gs_gateway_history(options.service.gateway), &options.service.finding, &problem) != 0) {
        fprintf(stderr, "%s\n", problem.detail);
        return 3;
    }
    if (options.service.gateway == NULL || gs_service_new(&options.service, &options.http.service, &problem) != 0 ||
        gs_http_server_start(&options.http, &server, &problem) != 0) {
        fprintf(stderr, "%s: %s\n", gs_error_name(problem.code), problem.detail);
        gs_service_free(options.http.service);
        gs_finding_end(options.service.finding);
        if (options.service.gateway != NULL) {
            fake_gateway_free(options.service.gateway);
        }
        return 3;
    }
    printf("port %u\n", (unsigned)gs_http_server_port(server));
    fflush(stdout);
    char byte;
    while (read(STDIN_FILENO, &byte, 1) > 0) {
    }
    gs_service_stop(options.http.service);
    gs_http_server_stop(server);
    gs_service_free(options.http.service);
    gs_finding_end(options.service.finding);
    gs_audit_close(options.service.audit);
    gs_lease_close(options.service.lease);
    fake_gateway_free(options.service.gateway);
    return 0;
}
