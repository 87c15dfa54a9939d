-- The state of a split into more shards (node/store/split.h). There is no row before the first split.
CREATE TABLE split (
    only_row integer PRIMARY KEY CHECK (only_row = 1),
    stage integer NOT NULL,  -- enum gs_split_stage
    -- The seal: the split that is in progress.
    seal_name text NOT NULL,
    seal_count integer NOT NULL,
    seal_position bigint NOT NULL,
    -- The lineage: the split that created this shard. It also changes the row of the table `shard`.
    name text NOT NULL,
    position bigint NOT NULL,
    root_index integer NOT NULL,
    root_count integer NOT NULL,
    predecessor_index integer NOT NULL,
    predecessor_count integer NOT NULL,
    predecessor_name text NOT NULL
);

-- The files of the data directory, from the seal until the successor's first start. A file has consecutive parts.
CREATE TABLE split_files (
    part bigint PRIMARY KEY,  -- 0, 1, 2 … across all files
    path text NOT NULL,  -- relative to the data directory
    bytes bytea NOT NULL
);
ALTER TABLE split_files ALTER bytes SET STORAGE EXTERNAL; -- hashes do not compress
