-- Large kept states lie in pieces, which their versions share; the state's row has the list (node/store/index/pieces.h).

CREATE TABLE state_pieces (
    hash bytea PRIMARY KEY,
    bytes bytea NOT NULL
);
ALTER TABLE state_pieces ALTER bytes SET STORAGE EXTERNAL; -- a commit may wait behind them: they are not compressed

CREATE TABLE state_piece_uses (
    type text COLLATE "C" NOT NULL,
    id text COLLATE "C" NOT NULL,
    version bigint NOT NULL,
    hash bytea NOT NULL,
    held boolean NOT NULL,       -- false: the state's row is not there yet, or not any more
    PRIMARY KEY (type, id, version, hash)
);
CREATE INDEX state_piece_users ON state_piece_uses (hash);
CREATE INDEX state_pieces_loose ON state_piece_uses (held) WHERE NOT held;

CREATE FUNCTION listed_pieces(list bytea) RETURNS TABLE (place integer, hash bytea, bytes integer)
LANGUAGE sql IMMUTABLE AS $$
    SELECT at, substring(list FROM at FOR 16), ('x' || encode(substring(list FROM at + 16 FOR 4), 'hex'))::bit(32)::integer
    FROM generate_series(2, octet_length(list) - 19, 20) AS at
$$;

-- The bytes of all pieces, one after another.
CREATE FUNCTION joined_pieces(list bytea) RETURNS bytea LANGUAGE sql STABLE SET search_path = global_state AS $$
    SELECT string_agg((SELECT p.bytes FROM state_pieces p WHERE p.hash = l.hash), '' ORDER BY l.place)
    FROM listed_pieces(list) l
$$;

-- Pieces are written before their state, and not synced: a server that has failed in between may have lost some.
CREATE FUNCTION hold_pieces() RETURNS trigger LANGUAGE plpgsql SET search_path = global_state AS $$
BEGIN
    IF EXISTS (SELECT hash FROM listed_pieces(new.state) EXCEPT
               SELECT hash FROM state_piece_uses WHERE type = new.type AND id = new.id AND version = new.version) THEN
        RAISE 'pieces of %/% are missing', new.type, new.id;
    END IF;
    UPDATE state_piece_uses SET held = true WHERE type = new.type AND id = new.id AND version = new.version;
    RETURN NULL;
END $$;
CREATE TRIGGER state_holds AFTER INSERT OR UPDATE ON aggregate_states FOR EACH ROW
WHEN (substring(new.state FOR 1) = '\xc1') EXECUTE FUNCTION hold_pieces();

CREATE FUNCTION let_go_pieces() RETURNS trigger LANGUAGE plpgsql SET search_path = global_state AS $$
BEGIN
    UPDATE state_piece_uses SET held = false WHERE type = old.type AND id = old.id AND version = old.version;
    RETURN NULL;
END $$;
CREATE TRIGGER state_lets_go AFTER DELETE ON aggregate_states FOR EACH ROW
WHEN (substring(old.state FOR 1) = '\xc1') EXECUTE FUNCTION let_go_pieces();

CREATE FUNCTION drop_unused_piece() RETURNS trigger LANGUAGE plpgsql SET search_path = global_state AS $$
BEGIN
    DELETE FROM state_pieces WHERE hash = old.hash AND NOT EXISTS (SELECT FROM state_piece_uses WHERE hash = old.hash);
    RETURN NULL;
END $$;
CREATE TRIGGER piece_is_unused AFTER DELETE ON state_piece_uses FOR EACH ROW EXECUTE FUNCTION drop_unused_piece();

CREATE OR REPLACE VIEW cache_metadata AS
SELECT DISTINCT ON (type, id) type AS aggregate_type, id AS aggregate_id, version, position, hash,
    CASE WHEN substring(state FOR 1) = '\xc1' THEN (SELECT sum(l.bytes)::integer FROM listed_pieces(state) l)
         ELSE octet_length(state) END AS bytes,
    to_timestamp((updated >> 16) / 1000.0) AS updated_at
FROM aggregate_states ORDER BY type, id, version DESC;
