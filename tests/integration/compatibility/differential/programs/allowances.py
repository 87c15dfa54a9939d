"""The results of programs that the changelog permits to differ from those of the previous release."""
from typing import NamedTuple


class Allowance(NamedTuple):
    row: str  # a phrase of exactly one row in the current version's changelog
    programs: tuple[str, ...]  # such as "stored_lua/buy"; each must show the difference
    paths: str  # a regular expression for the parts of the result that may differ, such as "/steps/.*"


def failing(row: str, names: str) -> Allowance:
    return Allowance(row, tuple(f"stored_lua/{name}" for name in names.split()), "/(steps|events|states)(/.*)?")


ALLOWANCES: tuple[Allowance, ...] = (
    failing("A call fails with `rule_failed` where 0.8 only warned",
            "change_with_comment change_with_note list_or_options path_optional_name "
            "quest_in_set reset_after_change tag_as_key"),
    failing("A path that was shortened with", "path_shortened_for_unset"),
    failing("are one key in every action",
            "groups_copied_after_default key_converted_after_lookup key_searched_after_sum key_to_string "
            "keys_converted_in_two_passes keys_to_strings_after_lookup plain_table_with_both_keys "
            "slots_filled_by_position sum_of_loot"),
    Allowance("are one key in every action", ("folders/example_rpg", "folders/init"), "/exported/actions/gs.all.json"),
    Allowance("is a table only if the code calls", ("folders/tables_through_an_alias",), "/.*"),
    Allowance("is a table only if the code calls", ("folders/tables_through_a_library",), "/exported.*"),
    Allowance("Its tokens have the audience `globalstate` by default",
              ('commands/token --subject ada --scopes "state:read player" --secret-file DIR/secret --issuer me '
               '--jti one',), "/output/aud"),
    Allowance("A check has one file", ("folders/libraries", "folders/export", "folders/example_market"),
              r"/exported/(hero|guild)\.(lua|exported)"),
    Allowance("compares the rows with the cluster",
              ("commands/import DIR/heroes.csv --type hero --dry-run --json NODE",), "/status|/output"),
    Allowance("never overwrites play", tuple(f"commands/import DIR/{name}.csv --type hero --json NODE"
                                             for name in ("heroes", "rejected")),
              r"/output/\d/(writtenBefore|equal|different|new|deleted|skipped|id|result)"),
)
