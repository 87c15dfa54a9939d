"""The project's list of expected failures: wrong results of the product that are known and not fixed."""
from typing import Any, NamedTuple


class Failure(NamedTuple):
    description: str
    wrong: Any  # what the script of the same name gets in place of the right result


FAILURES = {
    "second_rollback_keeps_amount": Failure(
        "After a rollback has restored a counter, canceling an earlier increment leaves its amount.", {"gold": 9100}),
    "second_rollback_restores_canceled_event": Failure(
        "A rollback without a visible effect is not recorded, so a later one restores its event.", {"gold": 9100}),
    "rollback_confuses_equal_neighbors": Failure(
        "A rollback deletes the wrong one of two equal list elements, and the next deletes none.",
        {"list": ["b", "a"]}),
    "rollback_misorders_list": Failure(
        "Restored list elements precede elements that were later inserted at the front.", ["a", "b"]),
    "rollback_loses_attempt": Failure(
        "An operation that the canceled event made ineffective does not count against a concurrent one.", None),
    "rollback_revives_unset_element": Failure(
        "Canceling a removal from a remove-wins set restores the element although the set was unset later.", ["a"]),
    "rollback_miscounts_removed_counter": Failure(
        "A rollback gives a wrong amount to a bounded counter that was removed during a partition.", 3),
    "rollback_applies_twice": Failure(
        "If both sides of a partition cancel a change of a bounded counter or a list, it is undone twice.",
        {"gold": 130}),
    "rollbacks_leave_zero_counter": Failure(
        "A counter stays at 0 if two regions concurrently cancel its increments.", 0),
    "rollback_keeps_number_notation": Failure(
        "A rollback does not change 3 back to 3.0, or the reverse.", {"level": 3}),
    "separate_rollbacks_keep_grant": Failure(
        "A grant that two regions made remains if its events are canceled one by one.", {"gold": 105}),
    "rollback_overrides_concurrent_removal": Failure(
        "A rollback or compensation restores a set element that another region removes concurrently.", ["a"]),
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
