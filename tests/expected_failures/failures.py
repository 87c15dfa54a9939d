"""The project's list of expected failures: wrong results of the product that are known and not fixed."""
from typing import Any, NamedTuple


class Failure(NamedTuple):
    description: str
    wrong: Any  # what the script of the same name gets in place of the right result


FAILURES = {
    "old_type_returns": Failure(
        "A write that is concurrent with a deletion recreates a field with its type from before the schema.",
        {"gold": 5, "is bounded": False}),
    "forced_unset_lists_decrement": Failure(
        "The history lists a forced unset with a decrement that the client did not request.",
        [["increment", -5], ["unset", None]]),
    "write_beside_deletion_never_expires": Failure(
        "A write that is concurrent with the deletion of an expiring aggregate never expires.", False),
    "rollback_keeps_created_collection": Failure(
        "A collection that a canceled event created or set to empty stays when its last element is removed.",
        {"name": "ada", "items": []}),
    "put_keeps_canceled_counter": Failure(
        "A PUT that repeats another region's share of a canceled bounded counter keeps the field, with the value 0.",
        {"gold": 0, "level": 1}),
}
