-- => 0
ALTER TABLE event_rows DETACH PARTITION :month;
SELECT count(*) FROM event_store;
