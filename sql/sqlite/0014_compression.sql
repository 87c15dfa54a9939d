-- From this version on, state bodies (node/store/index/body.h) and large log records may be compressed, which earlier
-- programs cannot read. The tables and their rows stay as they are.
SELECT 1;
