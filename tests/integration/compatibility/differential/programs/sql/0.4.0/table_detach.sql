-- => 0
ALTER TABLE event_store DETACH PARTITION :month;
SELECT count(*) FROM event_store;
