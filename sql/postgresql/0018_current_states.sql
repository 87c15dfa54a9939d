-- The current states of the types in GS_SQL_STATES (node/runtime/jobs/sql_states.h). The table is empty without that
-- setting, and the node never serves a state from it.
CREATE TABLE current_states (
    aggregate_type text COLLATE "C" NOT NULL,
    aggregate_id text COLLATE "C" NOT NULL,
    version bigint NOT NULL,
    updated_at timestamptz NOT NULL,
    state jsonb,            -- NULL if the server has rejected the value
    stamp bigint NOT NULL,  -- internal: shows whether the row is outdated (node/core/index/external.h)
    PRIMARY KEY (aggregate_type, aggregate_id)
) WITH (fillfactor = 80);

-- LZ4 needs PostgreSQL 14 and a build option.
DO $$ BEGIN
    EXECUTE 'ALTER TABLE current_states ALTER COLUMN state SET COMPRESSION lz4';
EXCEPTION WHEN syntax_error OR feature_not_supported THEN NULL;
END $$;
