-- The scripts of this folder run in one transaction, and turn the newest plain schema into the compact one.

CREATE OR REPLACE FUNCTION layout() RETURNS text LANGUAGE sql STABLE AS $$ SELECT 'compact' $$;
