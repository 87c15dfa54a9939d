-- => 0
TRUNCATE global_state.event_rows, global_state.event_versions, global_state.aggregates, global_state.origins;
UPDATE global_state.projection SET position = 0;
SELECT count(*) FROM event_store;
