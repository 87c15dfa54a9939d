/* The reports in which linked regions describe their setup and health to each other (gossip/FORMAT.md, "Reports").
 * Only this module compares regions. A difference is a health notice, and a finding of the doctor with more details.
 *
 * Token keys and revocations are compared when a response arrives. Only the outcome is retained. */
#ifndef GS_NODE_SERVICE_DIAGNOSIS_REPORTS_H
#define GS_NODE_SERVICE_DIAGNOSIS_REPORTS_H

#include "node/service/context.h"
#include "node/service/service.h"

struct gs_reports;

struct gs_region_report {
    char region[GS_REGION_NAME_MAX + 1];
    bool is_linked;
    struct gs_slice body;  /* a canonical map, or empty if the region has not responded since gs_reports_refresh */
    struct gs_slice setup; /* that member of the body */
    /* These compare the region with this node. */
    bool lacks_our_key, has_other_key, has_other_revocations;
};

/* Borrows the service. */
struct gs_reports *gs_reports_new(struct gs_service *service, const struct gs_service_config *config);
void gs_reports_free(struct gs_reports *reports);

/* Makes the node ask all linked regions again, and returns the time to pass to gs_reports_copy. */
uint64_t gs_reports_refresh(struct gs_reports *reports);
/* Fills in this region's report and then one for each peer, with the bodies in `arena`. Returns their number, or 0 if
 * this region's report is not valid JSON. */
uint32_t gs_reports_copy(struct gs_reports *reports, uint64_t refreshed_us, struct gs_arena *arena,
                         struct gs_region_report ret_reports[GS_NODE_PEERS_SHOWN + 1]);
/* Writes a finding for each difference between those reports. */
void gs_reports_compare(const struct gs_region_report *reports, uint32_t count, struct gs_buffer *out);

#endif
