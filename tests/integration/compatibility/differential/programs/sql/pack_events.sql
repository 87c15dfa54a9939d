-- => 100|event_rows
DO $$ BEGIN PERFORM pack_events(true); PERFORM pack_events(false); PERFORM pack_events(true); END $$;
SELECT sum((ops->0->>'by')::int), event_table() FROM event_store WHERE event_type = 'trade.settled';
