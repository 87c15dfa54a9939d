-- Erasures of earlier releases left the operations of unsealed events in event_store. Without their marks, the node
-- repeats those removals in the background (node/store/removal.h). The index by event type finds the erasures.
UPDATE aggregate_states SET removed = NULL
WHERE removed AND (type, id) IN (SELECT aggregate_type, aggregate_id FROM event_store WHERE event_type = 'gs.erase');
