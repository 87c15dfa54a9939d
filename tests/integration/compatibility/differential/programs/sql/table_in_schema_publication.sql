-- => event_rows
CREATE PUBLICATION everything FOR ALL TABLES WITH (publish_via_partition_root = true);
SELECT tablename FROM pg_publication_tables WHERE tablename IN ('event_store', 'event_rows');
