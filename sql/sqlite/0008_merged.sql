-- The tables aggregates and aggregate_events are complete up to this log position (node/store/index/pending.h). They may
-- also have some later events. The table event_versions is written first, and is usually further ahead. No row means 0.
CREATE TABLE index_merged (
    number INTEGER PRIMARY KEY CHECK (number = 1),
    position INTEGER NOT NULL
) STRICT;

INSERT INTO index_merged SELECT 1, position FROM event_versions ORDER BY position DESC LIMIT 1;
