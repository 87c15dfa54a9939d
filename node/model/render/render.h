/* Writes the API's JSON from the results of commands. The functions are pure and do not access the core, so the thread
 * that submitted a command calls them. They append to `out` as json_document.h describes, and report a failure in
 * `out->failed`. */
#ifndef GS_NODE_MODEL_RENDER_RENDER_H
#define GS_NODE_MODEL_RENDER_RENDER_H

#include "node/model/command.h"
#include "node/model/names.h"

/* Writes the JSON response body of a command that succeeded. It does not handle the command kinds WRITE, READ, ORIGINS,
 * CONFLICTS, CONTRADICTIONS and REWRITE, because their request handlers combine several results into one response. */
void gs_render_result(const struct gs_command *command, struct gs_buffer *out);

/* Writes a version vector as the JSON member `name`, following the conventions of json_document.h. */
void gs_render_vector(const char *name, struct gs_named_vector vector, struct gs_buffer *out);
/* Writes an attestation in full, so that the trust file suffices to verify it. */
void gs_render_statement(const gs_cluster *cluster, const struct gs_attestation *attestation, struct gs_buffer *out);
/* Writes one conflict, with the origins' names from `page`. */
void gs_render_conflict(const struct gs_conflict_item *entry, const struct gs_conflicts_result *page,
                        struct gs_buffer *out);
/* gs_render_violations and gs_render_contradictions write the elements of a JSON array, without its brackets. */
void gs_render_violations(const struct gs_violations *violations, struct gs_buffer *out);
void gs_render_contradictions(const struct gs_contradictions_result *result, struct gs_buffer *out);
void gs_render_peer(const struct gs_peer_report *peer, struct gs_buffer *out);

/* Writes the response body of GET /peers. */
void gs_render_peers(const struct gs_status_result *result, struct gs_buffer *out);
/* gs_render_drain writes one drained region as a JSON object. gs_render_drains writes all drained regions as the member
 * `drains`. */
void gs_render_drain(const struct gs_drain_report *drain, struct gs_buffer *out);
void gs_render_drains(const struct gs_drain_reports *drains, struct gs_buffer *out);
/* Writes a suspension as the JSON member `name`, which is null for GS_SUSPENSION_NONE. */
void gs_render_suspension(const char *name, const struct gs_suspension_report *suspension, struct gs_buffer *out);
/* Returns the stage's name in the API, as a static string. */
const char *gs_suspension_stage_name(enum gs_suspension_stage stage);

/* Each of these functions writes the response body for one kind of command. gs_render_result dispatches to them. */
void gs_render_status(const struct gs_status_result *result, struct gs_buffer *out);
void gs_render_digest(const struct gs_digest_result *result, struct gs_buffer *out);
void gs_render_stability(const struct gs_stability_result *result, struct gs_buffer *out);
void gs_render_quarantine(const struct gs_quarantine_request *request, const struct gs_quarantine_result *result,
                          struct gs_buffer *out);
void gs_render_forks(const struct gs_forks_request *request, const struct gs_forks_result *result,
                     struct gs_buffer *out);
void gs_render_home(const struct gs_home_request *request, const struct gs_home_result *result, struct gs_buffer *out);
void gs_render_timer(const struct gs_timer_item *item, struct gs_buffer *out);
void gs_render_timers(const struct gs_timers_result *result, struct gs_buffer *out);
void gs_render_indexes(const struct gs_indexes_result *result, struct gs_buffer *out);

#endif
