CREATE FUNCTION public.announce() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NOTIFY events; RETURN NULL; END $$;
CREATE TRIGGER announce AFTER INSERT ON event_rows FOR EACH ROW EXECUTE FUNCTION public.announce();
