-- => 20
SELECT count(*) FROM pg_logical_slot_peek_changes(current_database(), NULL, NULL)
WHERE data LIKE 'table global_state.event_store_%: INSERT:%"path": "/gold"%' AND data NOT LIKE '%vector[bigint[]]:null%';
