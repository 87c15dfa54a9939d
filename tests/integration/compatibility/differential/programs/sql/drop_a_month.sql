-- => 0
DROP TABLE :month;
SELECT count(*) FROM event_store;
