-- What the processes of a region share when GS_STANDBY is on (node/store/shared.h). Without the setting, these tables
-- are empty, and the same data is in the data directory.

-- Has a row while the tables below are in use.
CREATE TABLE shared_state (
    only_row boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    is_complete boolean NOT NULL DEFAULT false,  -- the notes of the region's data directory have been moved here
    expired_ms bigint NOT NULL DEFAULT 0         -- idempotency files with an earlier newest_ms have been removed
);

-- The node's metadata: timeline, fork proofs and decisions, quarantined batches, members (node/store/notes.h).
CREATE TABLE notes (
    name text PRIMARY KEY,
    bytes bytea NOT NULL
);

-- Files of old idempotency keys (node/runtime/idempotency), in parts. A file counts once all of its parts are here.
CREATE TABLE idempotency_files (
    name text NOT NULL,
    part bigint NOT NULL,       -- 0, 1, 2 …
    parts bigint NOT NULL,
    newest_ms bigint NOT NULL,  -- the time of the file's newest key
    bytes bytea NOT NULL,
    PRIMARY KEY (name, part)
);
ALTER TABLE idempotency_files ALTER bytes SET STORAGE EXTERNAL; -- hashes do not compress

-- Evidence that the log has every event of the region's current origin (node/model/store_witness.h).
CREATE TABLE witness (
    only_row boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    origin bytea CHECK (length(origin) = 16),  -- NULL: revoked
    server text NOT NULL,                      -- the running server, database and table for which it is valid
    written_in bigint NOT NULL                 -- the writing transaction; differs from xmin in a restored row
);
