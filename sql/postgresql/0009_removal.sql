-- true on the state of an erased aggregate once the store has removed the values of all its versions up to this one
-- (node/store/removal.h), and otherwise NULL. The row's hash does not cover it: without it, the removal is repeated.
ALTER TABLE aggregate_states ADD COLUMN removed boolean;
