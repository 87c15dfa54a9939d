#include "node/store/postgres/layout.h"

#include <stddef.h>

const struct gs_pg_statement gs_pg_compact_log_statements[] = {
    {NULL, NULL, 0},
};
