#include "node/store/postgres/witness.h"

#include "node/store/postgres/impl.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A promoted replica and a restored file system have another start time. A database made from a template has another
 * OID, and so has a table that was loaded from a dump. */
#define SERVER                                                                                 \
    "concat_ws(' ', (pg_control_system()).system_identifier, "                                 \
    "to_char(pg_postmaster_start_time() AT TIME ZONE 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS.US'), " \
    "(SELECT oid FROM pg_database WHERE datname = current_database()), 'global_state.delta_log'::regclass::oid)"

/* Without standbys, the column `server` ends with the id of a data directory. Release 0.7 then finds the witness void.
 */
#define DIRECTORY " directory="
#define NAMED_SERVER "split_part(server, '" DIRECTORY "', 1)"
#define WITHOUT_START_TIME(server) "regexp_replace(" server ", ' [^ ]+', '')"
#define HAS_SAME_FILES WITHOUT_START_TIME(NAMED_SERVER) " = " WITHOUT_START_TIME(SERVER)

/* A dump of the data alone can be loaded into the same tables. Its row then has another xmin, which has 32 bits. */
static const char read_sql[] =
    "SELECT encode(origin, 'hex'), " HAS_SAME_FILES " AND written_in = witness.xmin::text::bigint, " NAMED_SERVER
    " = " SERVER ", split_part(server, '" DIRECTORY "', 2) FROM witness RIGHT JOIN (SELECT) AS one ON true";

static const char write_sql[] =
    "INSERT INTO witness (origin, server, written_in) VALUES (decode('%s', 'hex'), " SERVER
    " || '%s', pg_current_xact_id()::text::bigint & 4294967295) ON CONFLICT (only_row) DO UPDATE "
    "SET origin = excluded.origin, server = excluded.server, written_in = excluded.written_in";

static struct gs_store_witness parse(const PGresult *row) {
    struct gs_store_witness witness = {.state = GS_STORE_WITNESS_NONE};
    if (PQgetisnull(row, 0, 1) == 0) {
        size_t length = 0;
        bool valid = strcmp(PQgetvalue(row, 0, 1), "t") == 0 &&
                     sodium_hex2bin(witness.origin.bytes, GS_ORIGIN_SIZE, PQgetvalue(row, 0, 0),
                                    (size_t)PQgetlength(row, 0, 0), NULL, &length, NULL) == 0 &&
                     length == GS_ORIGIN_SIZE;
        bool is_same_run = strcmp(PQgetvalue(row, 0, 2), "t") == 0;
        witness.directory = strtoull(PQgetvalue(row, 0, 3), NULL, 16);
        witness.is_revoked = PQgetisnull(row, 0, 0) != 0;
        witness.state = !valid        ? GS_STORE_WITNESS_VOID
                        : is_same_run ? GS_STORE_WITNESS_VALID
                                      : GS_STORE_WITNESS_RESTARTED;
    }
    return witness;
}

void gs_pg_witness_look(struct gs_pg_link *link, struct gs_store_witness *witness) {
    PGresult *row = NULL;
    if (gs_pg_link_query(link, read_sql, &row) == 0) {
        *witness = parse(row);
    }
    PQclear(row);
}

int gs_postgres_read_witness(struct gs_store *store, bool *ret_is_shared, struct gs_store_witness *ret_witness) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    PGresult *state = NULL;
    PGresult *row = NULL;
    int error = gs_pg_connect(postgres, NULL);
    error = error != 0 ? error : gs_pg_link_query(&postgres->link, "SELECT FROM shared_state", &state);
    bool is_shared = error == 0 && PQntuples(state) > 0;
    /* The query returns a row even without a witness, so a role that may not identify the server fails here. */
    error = error != 0 ? error : gs_pg_link_query(&postgres->link, read_sql, &row);
    if (error == GS_EIO && state != NULL && !is_shared && strncmp(postgres->link.sqlstate, "42", 2) == 0) {
        error = GS_EUNSUPPORTED; /* a privilege or a function is missing */
    }
    if (error == 0) {
        *ret_is_shared = is_shared;
        *ret_witness = parse(row);
    }
    PQclear(state);
    PQclear(row);
    return error == 0 ? 0 : gs_pg_trouble(postgres, error);
}

void gs_postgres_set_witness(struct gs_store *store, const gs_origin *origin, uint64_t directory) {
    struct gs_pg_witness *witness = &gs_postgres_of(store)->witness;
    pthread_mutex_lock(&witness->lock);
    witness->origin = *origin;
    witness->directory = directory;
    witness->is_set = true;
    witness->is_due = true;
    pthread_mutex_unlock(&witness->lock);
}

void gs_pg_witness_reconciled(struct gs_postgres *postgres, int error) {
    if (postgres->witness.is_set) {
        postgres->witness.is_due = true; /* the connection may lead to another server */
    }
    if (postgres->witness.is_set && error == GS_EWENTBACK) {
        /* The witness is void already, unless rows were deleted by hand. The caller reports the original error. */
        char trouble[GS_PG_TROUBLE_MAX];
        memcpy(trouble, postgres->link.trouble, sizeof trouble);
        (void)gs_pg_link_command(&postgres->link, GS_PG_WITNESS_REVOKE);
        memcpy(postgres->link.trouble, trouble, sizeof trouble);
    }
}

int gs_pg_witness_renew(struct gs_postgres *postgres) {
    struct gs_pg_witness *witness = &postgres->witness;
    char origin[2 * GS_ORIGIN_SIZE + 1];
    char directory[sizeof DIRECTORY + 16] = "";
    char sql[sizeof write_sql + sizeof origin + sizeof directory];
    if (!witness->is_due) {
        return 0;
    }
    pthread_mutex_lock(&witness->lock);
    (void)sodium_bin2hex(origin, sizeof origin, witness->origin.bytes, GS_ORIGIN_SIZE);
    if (witness->directory != 0) {
        (void)snprintf(directory, sizeof directory, DIRECTORY "%016" PRIx64, witness->directory);
    }
    witness->is_due = false;
    pthread_mutex_unlock(&witness->lock);
    (void)snprintf(sql, sizeof sql, write_sql, origin, directory);
    if (gs_pg_link_command(&postgres->link, sql) != 0) {
        witness->is_due = true;
        return GS_ESTORE;
    }
    return 0;
}
