-- => t|event_rows
SELECT :'month'::regclass IN (SELECT inhrelid FROM pg_inherits WHERE inhparent = 'event_rows'::regclass), event_table();
