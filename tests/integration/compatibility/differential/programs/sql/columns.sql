SELECT table_name, column_name, data_type FROM information_schema.columns
WHERE table_schema = 'global_state' AND table_name IN ('delta_log', 'event_store', 'aggregates', 'event_versions',
    'origins', 'cache_metadata', 'conflicts', 'audit_log', 'sync_metadata', 'peers')
ORDER BY table_name, ordinal_position;
