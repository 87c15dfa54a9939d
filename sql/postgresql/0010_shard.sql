-- The shard that this store belongs to (GS_SHARD). The first node that opens the store adds the row, which never changes.
CREATE TABLE shard (
    only_row boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    shard_index integer NOT NULL,
    shard_count integer NOT NULL  -- 0: the deployment has no shards
);
