-- The state of a split into more shards (node/store/split.h). There is no row before the first split.
CREATE TABLE split (
    only_row INTEGER PRIMARY KEY CHECK (only_row = 1),
    stage INTEGER NOT NULL,  -- enum gs_split_stage
    -- The seal: the split that is in progress.
    seal_name TEXT NOT NULL,
    seal_count INTEGER NOT NULL,
    seal_position INTEGER NOT NULL,
    -- The lineage: the split that created this shard. It also changes the row of the table `shard`.
    name TEXT NOT NULL,
    position INTEGER NOT NULL,
    root_index INTEGER NOT NULL,
    root_count INTEGER NOT NULL,
    predecessor_index INTEGER NOT NULL,
    predecessor_count INTEGER NOT NULL,
    predecessor_name TEXT NOT NULL
) STRICT;

-- The files of the data directory, from the seal until the successor's first start. A file has consecutive parts.
CREATE TABLE split_files (
    part INTEGER PRIMARY KEY,  -- 0, 1, 2 … across all files
    path TEXT NOT NULL,  -- relative to the data directory
    bytes BLOB NOT NULL
) STRICT;
