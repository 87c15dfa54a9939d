-- Which of the region's own events have their audit entries (node/store/audit/coverage.h). One row, which commits with
-- those entries. The events that the log already has count as covered.
CREATE TABLE audit_coverage (
    only_row boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    clock bigint NOT NULL,
    spans bytea NOT NULL
);
INSERT INTO audit_coverage (clock, spans) VALUES (floor(extract(epoch FROM clock_timestamp()) * 1000)::bigint << 16, '');
