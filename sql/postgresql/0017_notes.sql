-- The tables `notes` and `idempotency_files` are now used with and without standbys. The row of `shared_state` only
-- says that the region has standbys.

-- The note `self` belongs to a machine. A region with standbys has the witness instead.
DELETE FROM notes WHERE name = 'self';
INSERT INTO notes SELECT 'migrated', '\x01'::bytea FROM shared_state WHERE is_complete ON CONFLICT DO NOTHING;

ALTER TABLE notes ADD COLUMN checksum bytea; -- SHA-256 of the name, a zero byte and the bytes
UPDATE notes SET checksum = sha256(convert_to(name, 'UTF8') || '\x00'::bytea || bytes);
ALTER TABLE notes ALTER checksum SET NOT NULL;

CREATE INDEX idempotency_files_by_time ON idempotency_files (newest_ms); -- for their expiry
