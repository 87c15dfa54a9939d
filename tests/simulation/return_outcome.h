/* Describes what a history has left in a region, without anything that depends on the ids of origins. */
#ifndef GS_TESTS_SIMULATION_RETURN_OUTCOME_H
#define GS_TESTS_SIMULATION_RETURN_OUTCOME_H

#include "tests/simulation/return_history.h"

/* The event with which a step was acknowledged in one run. */
struct sim_step_event {
    struct gs_head id; /* its seq is 0 if there is none */
    gs_hlc clock;
};

/* Returns the event in the node's log that has this id. */
struct gs_head sim_outcome_resolve(struct sim_world *world, uint32_t node, struct gs_head id);

/* Each of these appends lines of text. */
void sim_outcome_write_states(struct sim_world *world, uint32_t node, unsigned omitted_targets, struct gs_buffer *out);
/* Names each violating event by its step. */
void sim_outcome_write_violations(struct sim_world *world, uint32_t node, const struct sim_step_event *events,
                                  struct gs_buffer *out);
void sim_outcome_write_conflicts(struct sim_world *world, uint32_t node, struct gs_buffer *out);
/* The states as of the time `ms`. The log must be complete. */
void sim_outcome_write_past(struct sim_world *world, uint32_t node, uint64_t ms, struct gs_buffer *out);

/* Asserts that the node's log has each applied step once, under its id and with its timestamp, and no other step. */
void sim_outcome_check_events(struct sim_world *world, uint32_t node, const struct sim_history *history,
                              const struct sim_step_event *events);
/* Asserts that every region shows the entries of an event under its id, and accepts a token or cursor that ends with it
 * unless that `covers_loss`. */
void sim_outcome_check_identity(struct sim_world *world, struct gs_head id, bool covers_loss);

#endif
