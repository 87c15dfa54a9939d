-- The shard that this store belongs to (GS_SHARD). The first node that opens the store adds the row, which never changes.
CREATE TABLE shard (
    number INTEGER PRIMARY KEY CHECK (number = 1),
    shard_index INTEGER NOT NULL,
    shard_count INTEGER NOT NULL  -- 0: the deployment has no shards
) STRICT;
