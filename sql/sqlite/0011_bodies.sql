-- A state that does not fit into its row's page is stored as a body and a patch (node/store/index/state_row.h).
-- Existing rows stay as they are until their aggregates change.

CREATE TABLE state_bodies (
    number INTEGER PRIMARY KEY AUTOINCREMENT, -- never reused, so that a row whose body was lost cannot claim another
    bytes BLOB NOT NULL
) STRICT;

ALTER TABLE aggregate_states ADD COLUMN body INTEGER; -- state_bodies.number, if `state` is a patch

CREATE TRIGGER state_drops_body AFTER DELETE ON aggregate_states WHEN old.body IS NOT NULL
BEGIN
    DELETE FROM state_bodies WHERE number = old.body;
END;
