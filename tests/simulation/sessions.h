/* A client for scripted tests. It reads and writes sessions, one command at a time, in virtual time. The sessions have
 * the type SIM_THING, which the checks of the ordinary workload ignore. Failures are reported through cmocka. */
#ifndef GS_TESTS_SIMULATION_SESSIONS_H
#define GS_TESTS_SIMULATION_SESSIONS_H

#include "tests/simulation/world.h"

enum { SIM_SESSION_TEXT_MAX = 1024, SIM_SESSION_WAIT_MS = 1000 };

/* The result of reading a session aggregate. */
struct sim_session {
    int error;
    uint64_t version;
    bool exists;
    bool is_expired;     /* The session has expired, so it is hidden, but it is not deleted yet. */
    uint64_t expires_ms; /* The session's expiry time, or 0 if it has none. */
    /* The state as JSON with single instead of double quotes, or empty if the session does not exist. */
    char state[SIM_SESSION_TEXT_MAX];
};

/* Starts a simulation without random faults, with synchronized clocks and connected nodes. With `cold`, every evictable
 * state is evicted. sim_sessions_close ends it, and asserts that no check has failed. */
struct sim_world *sim_sessions_open(uint64_t seed, uint32_t nodes, bool cold);
/* The same for a seeded run, which draws its options and prints them (options.h). Every fifth seed is cold. */
struct sim_world *sim_sessions_open_seeded(uint64_t seed, uint32_t nodes);
void sim_sessions_close(struct sim_world *world);

/* Parses JSON with single instead of double quotes into a canonical value in `arena`. */
struct gs_slice sim_session_parse(struct gs_arena *arena, const char *json);
/* Sends a command without waiting, and returns it. The response clears its `owner`. The caller frees it after the
 * response or the node's crash. */
struct gs_command *sim_session_submit(struct sim_world *world, uint32_t node, struct gs_command *command);

/* Writes to the session `id` at a running node. `ops` is a JSON array of operations, with single instead of double
 * quotes. Returns 0, or the error with which the write was rejected. */
int sim_session_write(struct sim_world *world, uint32_t node, const char *id, const char *ops);
/* The same with an expected version. */
int sim_session_write_at(struct sim_world *world, uint32_t node, const char *id, uint64_t version, const char *ops);
/* Sets the schema of the sessions' type. `schema` is a JSON object with single instead of double quotes. */
void sim_sessions_set_schema(struct sim_world *world, uint32_t node, const char *schema);
struct sim_session sim_session_read(struct sim_world *world, uint32_t node, const char *id);
/* Returns the number of sessions that a list request to the node would return. */
uint64_t sim_sessions_count(struct sim_world *world, uint32_t node);

/* Cuts or restores all links of a node. */
void sim_sessions_isolate(struct sim_world *world, uint32_t node, bool cut);
/* Kills the node and starts it again. With SIM_OPTION_CATCH_UP, it then runs until the node is ready. */
void sim_sessions_restart(struct sim_world *world, uint32_t node);
/* Restores all links and runs until all pending deletions are done. Asserts that all nodes agree. */
void sim_sessions_settle(struct sim_world *world);

#endif
