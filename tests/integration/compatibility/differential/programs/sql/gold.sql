-- => 100
SELECT sum((ops->0->>'by')::int) FROM event_store WHERE aggregate_type = 'player' AND event_type = 'trade.settled';
