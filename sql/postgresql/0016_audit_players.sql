-- A player id is a hash of the player's subject. This table resolves the ids of the players that have audit entries,
-- so that a search by player id can use audit_log_by_subject. A row ends with its player's last entry.
CREATE TABLE audit_players (
    id bytea PRIMARY KEY, -- the 32 hexadecimal digits of the player id, as 16 bytes
    subject text NOT NULL
);

CREATE FUNCTION audit_player_id(subject text) RETURNS bytea LANGUAGE sql STABLE AS $$
SELECT substr(sha256(convert_to(substr(subject, length('player:') + 1), 'UTF8')), 1, 16)
$$;

-- A role that may change audit_log needs no privilege for audit_players.
CREATE FUNCTION follow_audit_players() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
SET search_path = global_state, pg_temp AS $$
BEGIN
    IF TG_OP = 'INSERT' THEN
        INSERT INTO audit_players SELECT audit_player_id(subject), subject
        FROM (SELECT DISTINCT subject FROM changed WHERE subject LIKE 'player:_%') AS players ON CONFLICT DO NOTHING;
    ELSE
        DELETE FROM audit_players p WHERE id = ANY (ARRAY(SELECT audit_player_id(subject)
            FROM (SELECT DISTINCT subject FROM changed WHERE subject LIKE 'player:_%') AS players))
            AND (SELECT min(subject) FROM audit_log WHERE subject >= p.subject) IS DISTINCT FROM p.subject;
    END IF;
    RETURN NULL;
END $$;

CREATE TRIGGER audit_entries_added AFTER INSERT ON audit_log REFERENCING NEW TABLE AS changed
FOR EACH STATEMENT EXECUTE FUNCTION follow_audit_players();
CREATE TRIGGER audit_entries_removed AFTER DELETE ON audit_log REFERENCING OLD TABLE AS changed
FOR EACH STATEMENT EXECUTE FUNCTION follow_audit_players();

-- This reads one index entry for each subject, however many entries the audit log has.
WITH RECURSIVE subjects (subject) AS (
    SELECT min(subject) FROM audit_log
    UNION ALL
    SELECT (SELECT min(a.subject) FROM audit_log a WHERE a.subject > s.subject) FROM subjects s
    WHERE subject IS NOT NULL)
INSERT INTO audit_players SELECT audit_player_id(subject), subject FROM subjects WHERE subject LIKE 'player:_%'
ON CONFLICT DO NOTHING;
