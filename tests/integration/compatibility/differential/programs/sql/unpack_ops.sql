-- => 100|5
SELECT sum((unpack_ops(ops)->0->>'by')::int),
    unpack_ops(to_jsonb('[' || chr(1) || '/gold' || chr(5) || '5}]'))->0->>'by'
FROM event_rows WHERE event_type = 'trade.settled';
