-- => 100
SELECT sum((ops->0->>'by')::int) FROM :month WHERE aggregate_type = 'player' AND event_type = 'trade.settled';
