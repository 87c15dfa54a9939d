-- => t
SELECT :'month'::regclass IN (SELECT inhrelid FROM pg_inherits WHERE inhparent = 'event_store'::regclass);
