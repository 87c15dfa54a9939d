/* What fills the region's disks, for GET /analytics/storage. A thread measures the tables every five minutes, and
 * retains one measurement for each of the last 24 hours, from which the growth follows. */
#ifndef GS_NODE_SERVICE_DIAGNOSIS_STORAGE_H
#define GS_NODE_SERVICE_DIAGNOSIS_STORAGE_H

#include "node/service/service.h"

struct gs_storage;

/* Borrows the strings and the retention of `config`. Returns NULL if its thread cannot start. */
struct gs_storage *gs_storage_new(const struct gs_service_config *config);
void gs_storage_free(struct gs_storage *storage);
/* Writes the last measurement, without blocking. */
void gs_storage_write_metrics(struct gs_storage *storage, struct gs_buffer *out);

#endif
