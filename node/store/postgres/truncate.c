/* A step is a handful of statements, however many aggregates it touches: what is to be cut and dropped is gathered, and
 * goes in arrays. Its commit waits for the disk, and so for everything that was kept before it. */
#include "node/store/log/truncate.h"
#include "node/store/failpoint.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { READ_BYTES_MAX = 8 * 1024 * 1024 };

struct step {
    struct gs_postgres *postgres;
    struct gs_buffer types, ids, needs; /* elements of arrays: aggregates to cut … */
    uint32_t cut_count;
    uint64_t floor;         /* … at this position */
    struct gs_buffer drops; /* and positions of records */
    uint32_t drop_count;
    struct gs_segment removals; /* the same positions, for the segments */
};

static int read_rows(void *context, uint64_t after, uint32_t max, gs_store_record_fn visit, void *visit_context) {
    struct step *step = context;
    PGresult *rows = NULL;
    int error = gs_pg_log_slice(&step->postgres->link, after, max, READ_BYTES_MAX, &rows);
    for (int i = 0; error == 0 && i < PQntuples(rows); i++) {
        struct gs_log_row row;
        error = gs_pg_row_load(rows, i, &row);
        error = error == 0 ? visit(visit_context, row.position, row.record) : error;
    }
    PQclear(rows);
    return error;
}

static int flush_cuts(struct step *step) {
    struct gs_pg_parameters parameters = {.count = 0};
    struct gs_pg_link *link = &step->postgres->link;
    PGresult *result = NULL;
    if (step->cut_count == 0) {
        return 0;
    }
    gs_pg_add_array(&parameters, &step->types, step->cut_count, GS_PG_OID_TEXT);
    gs_pg_add_array(&parameters, &step->ids, step->cut_count, GS_PG_OID_TEXT);
    gs_pg_add_number(&parameters, step->floor);
    gs_pg_add_array(&parameters, &step->needs, step->cut_count, GS_PG_OID_INT8);
    int error = gs_pg_link_run(link, "cut", &parameters, &result);
    if (error == 0 && (gs_pg_number(result, 0, 0) != step->cut_count || gs_pg_number(result, 0, 1) != 0)) {
        (void)snprintf(link->trouble, sizeof link->trouble,
                       "records up to %llu cannot be removed: no checkpointed state covers all events of an aggregate",
                       (unsigned long long)step->floor);
        error = GS_ECORRUPT;
    }
    PQclear(result);
    step->types.length = step->ids.length = step->needs.length = 0;
    step->cut_count = 0;
    return error;
}

static int flush_drops(struct step *step) {
    struct gs_pg_parameters parameters = {.count = 0};
    if (step->drop_count == 0) {
        return 0;
    }
    gs_pg_add_array(&parameters, &step->drops, step->drop_count, GS_PG_OID_INT8);
    int error = gs_pg_link_run(&step->postgres->link, "drop_records", &parameters, NULL);
    return error != 0 ? error : gs_pg_segments_change(&step->postgres->link, &step->removals);
}

static int find_states(void *context, struct gs_truncate_need *needs, uint32_t count) {
    struct step *step = context;
    struct gs_buffer columns[3] = {{0}, {0}, {0}};
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *found = NULL;
    for (uint32_t i = 0; i < count; i++) {
        gs_pg_put_text(&columns[0], needs[i].type);
        gs_pg_put_text(&columns[1], needs[i].id);
        gs_pg_put_int8(&columns[2], needs[i].position);
    }
    for (int i = 0; i < 3; i++) {
        gs_pg_add_array(&parameters, &columns[i], count, i < 2 ? GS_PG_OID_TEXT : GS_PG_OID_INT8);
    }
    int error = gs_pg_link_run(&step->postgres->link, "states_since", &parameters, &found);
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        needs[i].state_position = gs_pg_number(found, (int)i, 0);
    }
    PQclear(found);
    for (int i = 0; i < 3; i++) {
        gs_buffer_close(&columns[i]);
    }
    return error;
}

static int cut(void *context, struct gs_slice type, struct gs_slice id, uint64_t floor, bool needs_state) {
    struct step *step = context;
    int error = floor != step->floor ? flush_cuts(step) : 0;
    step->floor = floor;
    gs_pg_put_text(&step->types, type);
    gs_pg_put_text(&step->ids, id);
    gs_pg_put_int8(&step->needs, needs_state ? 1 : 0);
    step->cut_count++;
    return error;
}

static int drop(void *context, uint64_t position) {
    struct step *step = context;
    gs_pg_put_int8(&step->drops, position);
    step->drop_count++;
    gs_segment_add(&step->removals, &(struct gs_log_row){.position = position});
    return 0;
}

static int set_base(void *context, const struct gs_base *base) {
    struct step *step = context;
    int error = flush_cuts(step);
    GS_FAILPOINT("truncate.drop");
    error = error == 0 ? flush_drops(step) : error;
    GS_FAILPOINT("truncate.base");
    return error == 0 ? gs_pg_write_base(&step->postgres->link, base) : error;
}

/* Only who holds the lease may: as an append, a step of an older epoch does nothing. */
static int check_lease(struct gs_postgres *postgres) {
    PGresult *result = NULL;
    unsigned long long epoch = 0;
    int error = gs_pg_link_query(&postgres->link, "SELECT epoch FROM lease FOR SHARE", &result);
    if (error == 0) {
        bool read = PQntuples(result) == 1 && sscanf(PQgetvalue(result, 0, 0), "%llu", &epoch) == 1;
        error = read && epoch == postgres->epoch ? 0 : GS_EBUSY;
    }
    PQclear(result);
    return error;
}

static int take_step(struct step *step, const struct gs_truncation *truncation, struct gs_base *ret_base,
                     struct gs_truncated *ret_truncated) {
    struct gs_postgres *postgres = step->postgres;
    const struct gs_truncate_engine engine = {
        .context = step,
        .base = &postgres->base.log_base,
        .indexed = postgres->base.projected, /* it only grows, and what it counts is committed */
        .read = read_rows,
        .find_states = find_states,
        .cut = cut,
        .drop = drop,
        .set_base = set_base,
    };
    struct gs_pg_link *link = &postgres->link;
    int error = gs_pg_link_command(link, "BEGIN");
    error = error == 0 ? check_lease(postgres) : error;
    error = error == 0 ? gs_pg_segments_lock(postgres) : error;
    error = error == 0 ? gs_truncate_step(&engine, truncation, ret_base, ret_truncated) : error;
    if (error == 0) {
        if (ret_base->position > 0) {
            GS_FAILPOINT("truncate.commit");
        }
        error = gs_pg_link_command(link, "COMMIT");
    } else if (link->conn != NULL) {
        char trouble[GS_PG_TROUBLE_MAX];
        memcpy(trouble, link->trouble, sizeof trouble);
        (void)gs_pg_link_command(link, "ROLLBACK"); /* the error that counts is the first */
        memcpy(link->trouble, trouble, sizeof trouble);
    }
    return error;
}

/* Where the answer to COMMIT is lost, the next connection reads the base again. */
int gs_postgres_truncate(struct gs_store *store, const struct gs_truncation *truncation,
                         struct gs_truncated *ret_truncated) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    struct gs_base base = {0};
    int error = postgres->failed ? GS_EIO : gs_pg_connect(postgres, NULL);
    for (int attempt = 0; gs_pg_step_is_due(&postgres->link, attempt, &error); attempt++) {
        struct step step = {.postgres = postgres};
        gs_base_close(&base);
        error = take_step(&step, truncation, &base, ret_truncated);
        gs_buffer_close(&step.types);
        gs_buffer_close(&step.ids);
        gs_buffer_close(&step.needs);
        gs_buffer_close(&step.drops);
        gs_segment_close(&step.removals);
    }
    if (error != 0) {
        gs_base_close(&base);
        return gs_pg_trouble(postgres, error == GS_EIO ? GS_ESTORE : error);
    }
    if (base.position > 0) {
        GS_FAILPOINT("truncate.after");
        gs_base_close(&store->log_base);
        store->log_base = base;
    }
    postgres->projector.needs_tidying = true;
    gs_truncated_describe(&store->log_base, ret_truncated);
    return 0;
}
