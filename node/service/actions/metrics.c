#include "node/service/actions/metrics.h"

#include "node/runtime/gateway/action_list.h"
#include "node/service/context.h"

#include <inttypes.h>

void gs_actions_write_metrics(struct gs_request *request, struct gs_buffer *out) {
    static const struct {
        const char *name, *type, *help;
    } metrics[] = {
        {"gs_action_calls_total", "counter", "Calls of the action, including those by timers, whatever their outcome."},
        {"gs_action_rejections_total", "counter",
         "Calls of the action that were rejected, for example by ctx.reject or for invalid arguments."},
        {"gs_action_failures_total", "counter",
         "Calls in which the action raised an error, exceeded a limit or produced an invalid write."},
        {"gs_action_steps_total", "counter", "Steps of the Lua sandbox that calls of the action have used."},
        {"gs_action_home_rejections_total", "counter", "The rejections of the action that an unavailable home caused."},
    };
    struct gs_action_summary *items = NULL;
    uint32_t count = 0;
    gs_action_list_copy(gs_gateway_actions(request->service->gateway), &request->arena, &items, &count);
    for (size_t metric = 0; metric < sizeof metrics / sizeof metrics[0]; metric++) {
        gs_metric_write_head(out, metrics[metric].name, metrics[metric].type, metrics[metric].help);
        for (uint32_t i = 0; i < count; i++) {
            const struct gs_action_stats *stats = &items[i].stats;
            const uint64_t values[] = {stats->calls, stats->rejections, stats->failures, stats->steps,
                                       stats->home_rejections};
            gs_buffer_printf(out, "%s{action=\"%.*s\"} %" PRIu64 "\n", metrics[metric].name, (int)items[i].name.length,
                             (const char *)items[i].name.bytes, values[metric]);
        }
    }
}
