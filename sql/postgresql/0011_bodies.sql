-- A state that does not fit into its row is stored as a body and a patch (node/store/index/state_row.h). The body is
-- in the TOAST table, where an update of the other columns does not write it again. Existing rows stay as they are until
-- their aggregates change.
ALTER TABLE aggregate_states ADD COLUMN body bytea; -- NULL unless `state` is a patch

-- A commit may wait for a checkpoint, so the server does not compress any part of it.
ALTER TABLE aggregate_states ALTER body SET STORAGE EXTERNAL, ALTER state SET STORAGE EXTERNAL;
ALTER TABLE kept_entries ALTER entries SET STORAGE EXTERNAL;
ALTER TABLE checkpoints ALTER core SET STORAGE EXTERNAL;

CREATE TRIGGER state_is_replaced AFTER UPDATE OF version ON aggregate_states FOR EACH ROW
WHEN (substring(old.state FOR 1) = '\xc1' AND old.version <> new.version) EXECUTE FUNCTION let_go_pieces();

CREATE OR REPLACE VIEW cache_metadata AS
SELECT DISTINCT ON (type, id) type AS aggregate_type, id AS aggregate_id, version, position, hash,
    CASE substring(state FOR 1)
        WHEN '\xc1' THEN (SELECT sum(l.bytes)::integer FROM listed_pieces(state) l)
        WHEN '\xc0' THEN ('x' || encode(substring(state FROM 2 FOR 4), 'hex'))::bit(32)::integer
        ELSE octet_length(state) END AS bytes,
    to_timestamp((updated >> 16) / 1000.0) AS updated_at
FROM aggregate_states ORDER BY type, id, version DESC;
