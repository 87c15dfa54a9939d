#include "node/base/system/job_health.h"
#include "node/store/engines.h"
#include "node/store/migration.h"
#include "node/store/postgres/impl.h"
#include "node/store/postgres/notes.h"
#include "node/store/postgres/shard.h"
#include "node/store/postgres/split.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct gs_postgres *gs_postgres_of(struct gs_store *store) {
    return (struct gs_postgres *)store;
}

int gs_pg_trouble(struct gs_postgres *postgres, int error) {
    (void)snprintf(postgres->base.trouble, sizeof postgres->base.trouble, "%s",
                   postgres->link.trouble[0] != '\0' ? postgres->link.trouble : gs_error_message(error));
    return error == GS_EIO && !postgres->failed && gs_pg_link_is_blocked(&postgres->link) ? GS_ESTORE : error;
}

int gs_pg_problem(struct gs_postgres *postgres, int error, struct gs_problem *problem) {
    if (error != 0) {
        (void)gs_pg_trouble(postgres, error);
        const char *field = postgres->is_migration_blocked ? GS_MIGRATION_BLOCKED : NULL;
        gs_problem_set(problem, error, error == GS_EBUSY && postgres->is_taken ? GS_STORE_TAKEN : field,
                       "PostgreSQL: %s", postgres->base.trouble);
    }
    return error;
}

/* The log as it is found, against what was acknowledged and what was under way. The first time there is neither. */
static int reconcile(struct gs_postgres *postgres, bool *ret_pending) {
    struct gs_vector found = {0};
    uint64_t last = 0;
    int error = gs_pg_log_state(postgres, &last, &found);
    if (error == 0 && postgres->next_position == 0) {
        postgres->chain.heads = found;
        postgres->next_position = last + 1;
        postgres->base.stored = last;
        return 0;
    }
    const struct gs_chain *chain = &postgres->chain;
    const uint64_t acknowledged = postgres->next_position - 1;
    bool before = error == 0 && last == acknowledged && gs_vector_equal(&found, &chain->heads);
    bool after = error == 0 && chain->link_count > 0 && last == acknowledged + chain->link_count &&
                 gs_vector_equal(&found, &chain->next);
    if (error == 0 && !before && !after) {
        bool less = last < acknowledged || !gs_vector_covers(&found, &chain->heads);
        (void)snprintf(
            postgres->link.trouble, sizeof postgres->link.trouble,
            less ? "the store went back: it acknowledged %llu records but contains %llu"
                 : "another node has written to this database: this node stored %llu records, but it contains %llu",
            (unsigned long long)acknowledged, (unsigned long long)last);
        error = less ? GS_EWENTBACK : GS_EBUSY;
    }
    gs_vector_close(&found);
    if (error == 0) {
        *ret_pending = after;
    }
    return error;
}

static int prepare_writer(struct gs_postgres *postgres, bool *ret_pending) {
    int error = gs_pg_lease_lock(postgres);
    if (error == GS_EBUSY) {
        /* Another node that took the lease while we were away has raised the epoch: we do not come back. */
        return postgres->epoch > 0 && gs_pg_lease_is_own(postgres) ? GS_ESTORE : GS_EBUSY;
    }
    if (error == 0) {
        error = postgres->purpose == GS_PG_TO_RESTORE ? gs_pg_begin_restore(postgres)
                : postgres->purpose == GS_PG_TO_USE   ? gs_pg_check_usable(&postgres->link, &(long){0})
                                                      : gs_pg_check_finished(&postgres->link);
    }
    if (error == 0 && postgres->purpose == GS_PG_TO_CONVERT) {
        error = gs_pg_layout_check_role(&postgres->link);
    }
    if (error == 0) {
        error = gs_pg_migrate(&postgres->link);
        postgres->is_migration_blocked = error == GS_ESTORE && postgres->link.conn != NULL;
    }
    if (error == 0) {
        error = gs_pg_lease_raise(postgres);
    }
    if (error == 0) {
        error = gs_pg_prepare(&postgres->link, GS_PG_WRITER);
    }
    if (error == 0) {
        error = reconcile(postgres, ret_pending);
        error = error != 0 ? error : gs_pg_check_checkpoint(postgres);
        gs_pg_witness_reconciled(postgres, error);
    }
    return error == 0 ? gs_pg_witness_renew(postgres) : error;
}

int gs_pg_connect(struct gs_postgres *postgres, bool *ret_pending) {
    bool pending = false;
    bool first = postgres->epoch == 0;
    if (postgres->link.conn != NULL) {
        return 0;
    }
    if (postgres->final_error != 0) {
        return postgres->final_error;
    }
    int error = gs_pg_link_open(&postgres->link, postgres->url, postgres->name);
    if (error == 0) {
        error = gs_pg_session_is_own(&postgres->link, postgres->url, postgres->name);
    }
    if (error == 0) {
        error = gs_pg_session_check(&postgres->link);
    }
    if (error == 0) {
        error = prepare_writer(postgres, &pending);
    }
    if (error != 0) {
        if (error == GS_EIO && gs_pg_link_is_blocked(&postgres->link)) {
            (void)gs_pg_explain_lock(&postgres->link);
            error = GS_ESTORE;
        }
        gs_pg_link_close(&postgres->link);
        postgres->final_error = error == GS_EWENTBACK || error == GS_EBUSY ? error : 0;
        /* A server that is not (yet) as it has to be, after one that was: the next attempt may find a better one. */
        bool final = error == GS_EWENTBACK || error == GS_EBUSY || error == GS_ECORRUPT;
        return first || final ? error : GS_ESTORE;
    }
    if (ret_pending != NULL) {
        *ret_pending = pending;
    }
    return 0;
}

static void postgres_close(struct gs_store *store) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    if (postgres->link.conn != NULL && !postgres->failed) { /* an idle node may stop before its first probe */
        postgres->link.wait_ms = GS_PG_CONNECT_MS;
        (void)gs_pg_witness_renew(postgres);
    }
    gs_pg_link_close(&postgres->link);
    gs_pg_sampler_close(&postgres->sampler);
    gs_pg_projector_close(&postgres->projector);
    gs_pg_dump_restore_close(&postgres->dump_restore);
    gs_chain_close(&postgres->chain);
    gs_base_close(&store->log_base);
    pthread_mutex_destroy(&postgres->witness.lock);
    free(postgres->url);
    free(postgres);
}

static int project(struct gs_store *store, uint32_t events_max, bool *ret_more) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    (void)events_max;          /* nobody waits behind a slice: it is as large as pays */
    if (store->feed != NULL) { /* commands have no feed, and leave the samples to the node */
        gs_pg_sampler_start(&postgres->sampler, postgres->url);
    }
    int error = gs_pg_project(&postgres->projector, postgres->url, store->feed, ret_more);
    store->projected = postgres->projector.position; /* also after a failure: it stays where it was */
    /* Damage has its own health condition. */
    gs_job_health_report(GS_JOB_ID_HISTORY_INDEX, error != GS_ECORRUPT ? error : 0,
                         error == GS_ESTORE ? postgres->projector.link.trouble : NULL);
    return error;
}

static const struct gs_store_methods postgres_methods = {
    .name = "postgres",
    .projects_apart = true,
    .append = gs_postgres_append,
    .notes = &gs_postgres_notes,
    .cut = gs_postgres_cut,
    .rewind = gs_postgres_rewind,
    .clear = gs_postgres_clear,
    .replay = gs_postgres_replay,
    .replay_after = gs_postgres_replay_after,
    .read_lacking = gs_postgres_read_lacking,
    .read_event = gs_postgres_read_event,
    .project = project,
    .forget_index = gs_postgres_forget_index,
    .open_history = gs_postgres_open_history,
    .keep = gs_postgres_keep,
    .add_pieces = gs_postgres_add_pieces,
    .sweep_pieces = gs_postgres_sweep_pieces,
    .visit_kept = gs_postgres_visit_kept,
    .forget_kept = gs_postgres_forget_kept,
    .state_sweep = &gs_postgres_state_sweep,
    .read_census = gs_postgres_read_census,
    .install = gs_postgres_install,
    .rewrite = gs_postgres_rewrite,
    .removal = &gs_postgres_removal,
    .scrub = gs_postgres_scrub,
    .truncate = gs_postgres_truncate,
    .inspect = gs_postgres_inspect,
    .heal = gs_postgres_heal,
    .watch = gs_postgres_probe,
    .read_witness = gs_postgres_read_witness,
    .set_witness = gs_postgres_set_witness,
    .read_shard = gs_postgres_read_shard,
    .write_shard = gs_postgres_write_shard,
    .split = &gs_postgres_split,
    .close = postgres_close,
};

static struct gs_postgres *postgres_new(const char *url) {
    struct gs_postgres *postgres = calloc(1, sizeof *postgres);
    uint8_t random[8];
    char digits[2 * sizeof random + 1];
    randombytes_buf(random, sizeof random);
    (void)snprintf(postgres->name, sizeof postgres->name, "globalstate %s",
                   sodium_bin2hex(digits, sizeof digits, random, sizeof random));
    postgres->base.methods = &postgres_methods;
    pthread_mutex_init(&postgres->witness.lock, NULL);
    postgres->url = strdup(url);
    return postgres;
}

static int open_store(const char *url, enum gs_pg_purpose purpose, const char *dump, struct gs_store **ret_store,
                      struct gs_problem *problem) {
    struct gs_postgres *postgres = postgres_new(url);
    postgres->purpose = purpose;
    postgres->dump = dump;
    int error = gs_pg_connect(postgres, NULL);
    if (error != 0) {
        (void)gs_pg_problem(postgres, error, problem);
        postgres_close(&postgres->base);
        return error;
    }
    *ret_store = &postgres->base;
    return 0;
}

int gs_postgres_open(const char *url, struct gs_store **ret_store, struct gs_problem *problem) {
    return open_store(url, GS_PG_TO_USE, NULL, ret_store, problem);
}

int gs_postgres_open_unfinished(const char *url, const char *dump, struct gs_store **ret_store,
                                struct gs_problem *problem) {
    return open_store(url, GS_PG_TO_RESTORE, dump, ret_store, problem);
}

int gs_postgres_open_converting(const char *url, struct gs_store **ret_store, struct gs_problem *problem) {
    const int error = gs_postgres_find(url, &(bool){false}, problem);
    if (error == GS_ENOTFOUND) {
        return gs_problem_set(problem, error, NULL,
                              "the database has no store; a node creates a new one in the compact layout");
    }
    return error != 0 ? error : open_store(url, GS_PG_TO_CONVERT, NULL, ret_store, problem);
}

bool gs_postgres_is_compact(struct gs_store *store) {
    return gs_postgres_of(store)->link.is_compact;
}
