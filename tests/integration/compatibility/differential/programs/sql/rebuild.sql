-- => 0
UPDATE global_state.projection SET position = 0;
SELECT count(*) FROM event_store;
