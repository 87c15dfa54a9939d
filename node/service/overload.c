#include "node/service/overload.h"

#include "node/runtime/gateway/gateway_overload.h"
#include "node/service/context.h"

void gs_service_set_front_queue(struct gs_service *service, uint64_t since_ms) {
    gs_gateway_set_front_queue(service->gateway, since_ms);
}
