-- => 20
SELECT count(*) FROM :month WHERE ops @> '[{"op": "increment", "path": "/gold"}]';
