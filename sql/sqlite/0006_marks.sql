-- What a start needs to know of an aggregate whose state stays on the disk until somebody asks for it. Rows without
-- marks were kept by earlier versions, or came with a snapshot: their states are read at the start, and kept anew.

ALTER TABLE aggregate_states ADD COLUMN marks BLOB; -- node/store/index/kept_hash.h
