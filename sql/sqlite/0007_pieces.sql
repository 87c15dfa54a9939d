-- Large kept states lie in pieces, which their versions share; the state's row has the list (node/store/index/pieces.h).

CREATE TABLE state_pieces (
    hash BLOB NOT NULL UNIQUE,
    bytes BLOB NOT NULL
) STRICT;

CREATE TABLE state_piece_uses (
    type TEXT NOT NULL,
    id TEXT NOT NULL,
    version INTEGER NOT NULL,
    hash BLOB NOT NULL,
    held INTEGER NOT NULL,       -- 0: the state's row is not there yet, or not any more
    PRIMARY KEY (type, id, version, hash)
) STRICT, WITHOUT ROWID;
CREATE INDEX state_piece_users ON state_piece_uses (hash);
CREATE INDEX state_pieces_loose ON state_piece_uses (held) WHERE held = 0;

CREATE TRIGGER state_lets_go AFTER DELETE ON aggregate_states WHEN substr(old.state, 1, 1) = x'c1'
BEGIN
    UPDATE state_piece_uses SET held = 0 WHERE type = old.type AND id = old.id AND version = old.version;
END;

CREATE TRIGGER piece_is_unused AFTER DELETE ON state_piece_uses
WHEN NOT EXISTS (SELECT 1 FROM state_piece_uses WHERE hash = old.hash)
BEGIN
    DELETE FROM state_pieces WHERE hash = old.hash;
END;
