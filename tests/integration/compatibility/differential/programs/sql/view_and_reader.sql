-- => 20
CREATE ROLE analyst;
CREATE VIEW public.trades AS SELECT aggregate_id, ops FROM event_store WHERE event_type = 'trade.settled';
GRANT USAGE ON SCHEMA global_state TO analyst;
GRANT SELECT ON event_store, public.trades TO analyst;
SET ROLE analyst;
SELECT count(*) FROM public.trades WHERE ops IN (SELECT ops FROM event_store);
