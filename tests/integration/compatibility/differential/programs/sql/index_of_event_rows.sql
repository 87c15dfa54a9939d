-- => 20
CREATE INDEX by_operation ON event_rows USING gin (unpack_ops(ops));
SELECT count(*) FROM event_rows WHERE unpack_ops(ops) @> '[{"path": "/gold"}]';
