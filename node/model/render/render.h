/* Writes the API's JSON from the results of commands. The functions are pure and do not access the core, so the thread
 * that submitted a command calls them. They append to `out` as json_document.h describes, and report a failure in
 * `out->failed`. */
#ifndef GS_NODE_MODEL_RENDER_RENDER_H
#define GS_NODE_MODEL_RENDER_RENDER_H

#include "node/model/command.h"
#include "node/model/names.h"

/* Writes the response body of a command that succeeded. Writes, reads, origins, conflicts, contradictions and rewrites
 * have no body of their own, because their use cases combine several results. */
void gs_render_result(const struct gs_command *command, struct gs_buffer *out);

/* Parts of responses. A `name` is a member's name, as in json_document.h. */
void gs_render_vector(const char *name, struct gs_named_vector vector, struct gs_buffer *out);
/* Writes an attestation in full, so that the trust file suffices to verify it. */
void gs_render_statement(const gs_cluster *cluster, const struct gs_attestation *attestation, struct gs_buffer *out);
/* Writes one conflict, with the origins' names from `page`. */
void gs_render_conflict(const struct gs_conflict_item *entry, const struct gs_conflicts_result *page,
                        struct gs_buffer *out);
/* These two write the elements of an array, without its brackets. */
void gs_render_violations(const struct gs_violations *violations, struct gs_buffer *out);
void gs_render_contradictions(const struct gs_contradictions_result *result, struct gs_buffer *out);
void gs_render_peer(const struct gs_peer_report *peer, struct gs_buffer *out);

/* The body of GET /peers. */
void gs_render_peers(const struct gs_status_result *result, struct gs_buffer *out);
/* One drained region as an object, and all of them as the member `drains`. */
void gs_render_drain(const struct gs_drain_report *drain, struct gs_buffer *out);
void gs_render_drains(const struct gs_drain_reports *drains, struct gs_buffer *out);

/* The functions to which gs_render_result dispatches. */
void gs_render_status(const struct gs_status_result *result, struct gs_buffer *out);
void gs_render_digest(const struct gs_digest_result *result, struct gs_buffer *out);
void gs_render_stability(const struct gs_stability_result *result, struct gs_buffer *out);
void gs_render_quarantine(const struct gs_quarantine_request *request, const struct gs_quarantine_result *result,
                          struct gs_buffer *out);
void gs_render_forks(const struct gs_forks_request *request, const struct gs_forks_result *result,
                     struct gs_buffer *out);
void gs_render_home(const struct gs_home_request *request, const struct gs_home_result *result, struct gs_buffer *out);
void gs_render_indexes(const struct gs_indexes_result *result, struct gs_buffer *out);

#endif
