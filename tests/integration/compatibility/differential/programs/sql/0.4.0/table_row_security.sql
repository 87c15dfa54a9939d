ALTER TABLE event_store ENABLE ROW LEVEL SECURITY;
CREATE POLICY only_players ON event_store USING (aggregate_type = 'player');
