ALTER TABLE event_rows ENABLE ROW LEVEL SECURITY;
CREATE POLICY only_players ON event_rows USING (aggregate_type = 'player');
