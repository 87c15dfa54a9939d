"""The project's list of expected failures: wrong results of the product that are known and not fixed."""
from typing import Any, NamedTuple


class Failure(NamedTuple):
    description: str
    wrong: Any  # what the script of the same name gets in place of the right result


FAILURES = {
    "stale_put_keeps_emptied_collection": Failure(
        "A PUT that replaces a collection's entries undoes an unset since its base: the field stays when empty.", []),
    "stale_put_rejects_move": Failure(
        "A PUT that moves entries is rejected if it also omits one that was deleted since its base.",
        "version_conflict"),
    "stale_put_deletes_update": Failure(
        "A PUT that omits a log entry silently deletes an update that was made since its base.", {"chat": ["b"]}),
    "old_type_returns": Failure(
        "A write that is concurrent with a deletion recreates a field with its type from before the schema.",
        {"gold": 5, "is bounded": False}),
    "forced_unset_lists_decrement": Failure(
        "The history lists a forced unset with a decrement that the client did not request.",
        [["increment", -5], ["unset", None]]),
    "retry_omits_renamed_grant": Failure(
        "After a rename is removed, the response to a retry omits grants to the new name from `ops`.", []),
    "recreated_counter_has_old_rights": Failure(
        "A bounded counter that is recreated after its expiry includes an unreachable region's old rights.",
        {"gold": 11}),
    "write_beside_deletion_never_expires": Failure(
        "A write that is concurrent with the deletion of an expiring aggregate never expires.", False),
}
