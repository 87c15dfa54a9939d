-- The server compresses log records, state bodies and checkpoint entries above about 2 KB, if it has LZ4. Its other
-- method is too slow for a commit to wait for. Existing values stay as they are.
DO $$ BEGIN
    IF EXISTS (SELECT FROM pg_settings WHERE name = 'default_toast_compression' AND 'lz4' = ANY (enumvals)) THEN
        EXECUTE 'ALTER TABLE delta_log ALTER record SET STORAGE EXTENDED, ALTER record SET COMPRESSION lz4';
        EXECUTE 'ALTER TABLE kept_entries ALTER entries SET STORAGE EXTENDED, ALTER entries SET COMPRESSION lz4';
        EXECUTE 'ALTER TABLE aggregate_states ALTER body SET STORAGE EXTENDED, ALTER body SET COMPRESSION lz4';
        -- A body that stays in its row is written again with each patch, so only a very short one may stay.
        ALTER TABLE aggregate_states SET (toast_tuple_target = 1024);
    END IF;
END $$;

-- Returns the value, or no bytes if it is too damaged to be decompressed. The node then finds a wrong checksum and
-- repairs that row, whereas an error would fail the whole query.
--
-- The name is that of the type on purpose. Commands read older schemas without migrating them, and there the same
-- expression, bytea(value), is a cast that does nothing.
CREATE FUNCTION bytea(value bytea) RETURNS bytea LANGUAGE plpgsql STABLE STRICT AS $$
BEGIN
    IF pg_column_size(value) >= octet_length(value) THEN -- not compressed
        RETURN value;
    END IF;
    BEGIN
        RETURN value || ''::bytea;
    EXCEPTION WHEN data_corrupted THEN
        RETURN ''::bytea;
    END;
END $$;
