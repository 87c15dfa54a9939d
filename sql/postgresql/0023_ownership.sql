-- Gives the tables, views and functions that this transaction has created or changed to the owner of their parent, or
-- else of the log. Roles that are members of that owner can then take turns as the node's role.
CREATE FUNCTION pass_on_ownership() RETURNS void LANGUAGE plpgsql SET search_path = global_state AS $$
DECLARE
    command text;
BEGIN
    FOR command IN
        SELECT format('ALTER %s OWNER TO %s', object, heir::regrole) FROM (
            SELECT 'TABLE ' || oid::regclass, relowner, xmin, (SELECT inhparent FROM pg_inherits WHERE inhrelid = oid)
            FROM pg_class WHERE relnamespace = 'global_state'::regnamespace AND relkind IN ('r', 'p', 'v')
            UNION ALL SELECT 'ROUTINE ' || oid::regprocedure, proowner, xmin, NULL
            FROM pg_proc WHERE pronamespace = 'global_state'::regnamespace
        ) AS objects (object, owner, written_in, parent),
            LATERAL (SELECT relowner FROM pg_class WHERE oid = coalesce(parent, 'delta_log'::regclass)) AS heirs (heir)
        -- A subtransaction has a later id. So has, after a wraparound, a very old transaction.
        WHERE age(written_in) BETWEEN -1000000 AND 0 AND pg_get_userbyid(owner) = current_user AND owner <> heir
            AND pg_has_role(heir, 'USAGE')
    LOOP
        BEGIN
            EXECUTE command;
        EXCEPTION WHEN insufficient_privilege THEN NULL; -- the owner may not create objects in the schema
        END;
    END LOOP;
END $$;
GRANT EXECUTE ON FUNCTION pass_on_ownership TO PUBLIC;
