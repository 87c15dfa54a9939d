/* Charges the runs of timers to the same accounts as their players' requests (budget.c). */
#ifndef GS_NODE_SERVICE_ACCESS_PAYER_H
#define GS_NODE_SERVICE_ACCESS_PAYER_H

#include "node/model/payer.h"

struct gs_service;

/* The result is valid until the service is freed. */
struct gs_payer gs_service_payer(const struct gs_service *service);

#endif
