/* The table log_subjects (sql/postgresql/0021_log_subjects.sql). Private to the PostgreSQL engine. */
#ifndef GS_NODE_STORE_POSTGRES_SUBJECT_RUNS_H
#define GS_NODE_STORE_POSTGRES_SUBJECT_RUNS_H

#include "node/store/log_subjects.h"
#include "node/store/postgres/project.h"

/* Adds a run if one is due, and then sets `*ret_more`. Errors as gs_pg_link_command. */
int gs_pg_subjects_extend(struct gs_pg_projector *projector, bool *ret_more);
/* Makes a record a candidate for every subject. Errors as gs_pg_link_command. */
int gs_pg_subjects_doubt(struct gs_pg_link *link, uint64_t position);
/* Like gs_store_next_of_subject. */
uint64_t gs_pg_subjects_next(struct gs_pg_link *link, const struct gs_actor_id *id, uint64_t position);

#endif
