-- The layout of the tables: 'plain', or 'compact' after the scripts in sql/compact have run. This is a function,
-- because a new table would stop the subscribers of a publication FOR ALL TABLES.
--
-- From this version on, checkpointed states may also be compressed, which earlier programs cannot read.
CREATE FUNCTION layout() RETURNS text LANGUAGE sql STABLE AS $$ SELECT 'plain' $$;

-- The node compresses state bodies itself (node/store/index/body.h). Existing values stay as they are.
DO $$ BEGIN
    ALTER TABLE aggregate_states ALTER body SET STORAGE EXTERNAL;
EXCEPTION WHEN insufficient_privilege THEN NULL; -- the role is not the owner, and the server only wastes some time
END $$;
