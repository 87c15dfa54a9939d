/* The parameters of the statement "append", which inserts rows into the log while this node has the lease. */
#ifndef GS_NODE_STORE_POSTGRES_APPEND_H
#define GS_NODE_STORE_POSTGRES_APPEND_H

#include "node/store/log/row.h"
#include "node/store/postgres/link.h"

struct gs_postgres;

enum { GS_PG_LOG_COLUMNS = 6 };

/* Zero-initialize it. */
struct gs_pg_log_rows {
    struct gs_buffer columns[GS_PG_LOG_COLUMNS];
    uint32_t count;
    struct gs_pg_parameters parameters;
};

/* Copies the row. */
void gs_pg_log_rows_add(struct gs_pg_log_rows *rows, const struct gs_log_row *row);
/* Sets `parameters`. No row may be added afterward. */
void gs_pg_log_rows_bind(const struct gs_postgres *postgres, struct gs_pg_log_rows *rows);
void gs_pg_log_rows_close(struct gs_pg_log_rows *rows);

#endif
