"""Every allowed difference between the results of a program on a release and on the current program."""
import re
from typing import Callable, NamedTuple

from comparison import ABSENT, Difference
from kinds import ADDED, CHOSEN, CORRECTED


class Allowance(NamedTuple):
    release: str
    kind: str
    programs: tuple[str, ...]  # each must show the difference
    reason: str
    # Another release. A difference is allowed only where the current program behaves like that release.
    like: str = ""
    matches: Callable[[Difference], bool] | None = None  # required without `like`
    choice: str = ""  # what restores the old behavior
    restored: tuple[str, ...] = ()  # for each program, one that makes this choice and must give the old result


def members(pattern):
    return lambda difference: difference.old == ABSENT and bool(re.fullmatch(pattern, difference.path))


def at(pattern):
    return lambda difference: bool(re.fullmatch(pattern, difference.path))


def named(module, *names):
    return tuple(f"{module}/{name}" for name in names)


def lua(*names):
    return named("stored_lua", *names)


TABLE_SCRIPTS = ("table_detach", "table_in_schema_publication", "table_index", "table_months", "table_publication",
                 "table_row_security", "table_trigger", "table_truncate")
# Release 0.5 broke these programs of 0.4, and they work again.
FAILED_ACTIONS = lua("change_with_comment", "change_with_note", "delete_with_comment", "reject_with_message",
                     "timer_after_last_harvest", "path_shortened", "path_shortened_for_entries", "path_optional_name",
                     "list_or_options", "tag_as_key")
REJECTED_FOLDERS = named("folders", "data_with_repeated_id", "data_with_empty_id", "data_with_text_among_numbers")
LEAKED_FOLDERS = named("folders", "data_with_players")
REJECTED_SETTINGS = named("settings", *(f"{name}_{spelling}" for name in ("issuer", "audience")
                                        for spelling in ("in_quotes", "with_space", "with_cr")))
PACKED_SCRIPTS = named("sql_scripts", "gold_of_a_month", "containment_in_a_month", "archive_of_a_month",
                       "logical_decoding")
LOCKED_OUT = named("clients", "clear_token")
# Release 0.6 broke these programs of 0.5. They are expected failures, and must keep the results of 0.6 until a repair.
STILL_BROKEN_ACTIONS = lua("quest_in_set")
BACKUPS = named("commands", "backup DIR/backup --data-dir DIR/eu-west/data --trust-file DIR/trust --json",
                "backup --check DIR/backup --json")

ALLOWANCES = (
    Allowance("0.5.0", ADDED, FAILED_ACTIONS, "An error became the intended result.", like="0.4.0"),
    Allowance("0.6.0", ADDED, lua("daily_reward_at_cap"), "A cap may follow a change with a name, as in 0.5.",
              matches=at("/(steps|events|states).*")),
    Allowance("0.5.0", ADDED, REJECTED_FOLDERS, "Unused files in data/ stop no command.", like="0.4.0"),
    Allowance("0.5.0", CORRECTED, LEAKED_FOLDERS, "An unused file entered the log, where no erasure reaches it.",
              like="0.4.0"),
    Allowance("0.5.0", ADDED, REJECTED_SETTINGS, "A token may have the same stray characters.", like="0.4.0"),
    Allowance("0.5.0", CORRECTED, PACKED_SCRIPTS, "A partition had packed values, so that reports found nothing.",
              like="0.4.0"),
    Allowance("0.5.0", ADDED, LOCKED_OUT, "A repeated lost token gets `not_caught_up`.", like="0.4.0"),
    Allowance("0.6.0", CORRECTED, lua("sum_of_loot"), "A sum counted the member with the key's other form twice.",
              matches=at(r"/events/0/ops.*|.*/bag/7")),
    *(Allowance(release, ADDED, BACKUPS, "A backup reports what an earlier one has verified.",
                matches=members("/output/0/verifiedEarlier")) for release in ("0.4.0", "0.5.0")),

    Allowance("0.4.0", CHOSEN, lua("copy_is_list", "state_is_list", "ipairs_of_map"),
              'The length of a copy counts its members, and the key 1 finds the member "1".',
              like="0.5.0", choice="Test the type of the first key.",
              restored=lua("copy_is_list_by_next", "state_is_list_by_next", "ipairs_of_lists_only")),
    Allowance("0.4.0", CHOSEN, lua("copy_with_both_keys"), 'In a copy, 1 and "1" are one key.',
              like="0.5.0", choice="Copy the members into a plain table.", restored=lua("plain_table_with_both_keys")),
    Allowance("0.4.0", CHOSEN, lua("item_by_number_or_name"), 'A state\'s key "2" finds the element 2 of a constant.',
              like="0.5.0", choice="Test the type of the key.", restored=lua("item_by_number_only")),
    Allowance("0.4.0", CHOSEN, lua("delete_by_empty_path"), "An `unset` fails if its path has no names.",
              like="0.5.0", choice="Use `ctx.delete`.", restored=lua("delete_hero")),
    Allowance("0.4.0", CHOSEN, lua("path_shortened_for_unset"), "An `unset` fails if the last name of its path is nil.",
              like="0.5.0", choice="Shorten the path with `table.remove`.", restored=lua("path_removed_name")),
    Allowance("0.4.0", CHOSEN, lua("inbox"), "A check gets an edited entry as a `delete` and an `append`.",
              like="0.5.0", choice="Give the check a branch for `update`.", restored=lua("inbox_with_updates")),
    Allowance("0.4.0", CORRECTED, lua("save_whole_hero"),
              "Saving a whole state rewrote unchanged fields, which overwrote concurrent writes.",
              like="0.5.0", matches=at("/events/0/ops")),
    Allowance("0.4.0", ADDED, named("folders", "libraries", "export", "example_market"),
              "An export has a file with the hash of each check.", matches=members(r"/exported/\w+\.exported")),
    Allowance("0.4.0", ADDED, named(
        "commands", """action run pay '{"id": "ada", "gold": 5}' --player kim --dry-run NODE""", "export hero/ada NODE",
        "events hero/ada --json NODE", "events hero/ada --newest --limit 1 --json NODE"),
        "An action's event names its revision.", matches=members(r".*/metadata(/revision)?")),
    Allowance("0.4.0", ADDED, named("commands", "status --json NODE"), "A region reports its suspension.",
              matches=members(r"/output/0/regions/0/(fenced|suspendAfterMs|suspension)")),
    Allowance("0.4.0", ADDED, named("commands", "forks --json NODE"), "The rejected imports are counted.",
              matches=members("/output/0/imports/refusedCount")),
    Allowance("0.4.0", CHOSEN, named("settings", "development_without_scopes"),
              "A development node treats a token without scopes as a player's.",
              like="0.5.0", choice="Set GS_DEV_PLAYERS=off.",
              restored=named("settings", "development_without_players")),
    Allowance("0.4.0", CHOSEN, named("sql_scripts", *TABLE_SCRIPTS), "In a new database, `event_store` is a view.",
              like="0.5.0", choice="Run `pack_events(false)`.",
              restored=named("sql_scripts", *("unpacked_" + name for name in TABLE_SCRIPTS))),
    Allowance("0.4.0", CHOSEN, named("clients", "repeat_failed_draw"), "A player's failed call draws the same numbers.",
              like="0.5.0", choice='Declare `"redraw": true`.',
              restored=named("clients", "repeat_failed_draw_with_redraw")),
)
