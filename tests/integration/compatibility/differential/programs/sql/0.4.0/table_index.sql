CREATE INDEX by_match ON event_store ((data->>'match'));
