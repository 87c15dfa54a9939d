CREATE INDEX by_match ON event_rows ((data->>'match'));
