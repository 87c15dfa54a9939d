-- The node's metadata: timeline, fork records, unmerged writes, quarantined batches, members (node/model/note_kinds.c).
CREATE TABLE notes (
    name TEXT PRIMARY KEY,
    checksum BLOB NOT NULL,  -- SHA-256 of the name, a zero byte and the bytes
    bytes BLOB NOT NULL
) STRICT;
