"""Every allowed difference between a release and the current program."""
from typing import Callable, NamedTuple

import examples
import matchers
from kinds import ADDED, CHOSEN, CORRECTED
from matchers import members


class Contradiction(NamedTuple):
    """A later release changed a result on which programs could rely, and its own programs can rely on the new one.

    The test rejects the entry unless that release behaves like the current program, so it cannot excuse a new break."""
    release: str
    choice: str = ""  # what restores the old behavior
    restored: Callable | None = None  # an episode that makes this choice, and has the old result in both versions


class Allowed(NamedTuple):
    release: str
    kind: str
    remove: Callable  # see matchers.py
    example: Callable  # an episode in which the difference must occur
    reason: str
    diverges: bool = False  # the nodes store different data after such a write, so a random episode ends
    later: Contradiction | None = None


ONLY_STRINGS = Contradiction("0.5.0", 'Declare `"value": "string"`.', examples.number_for_string)
# Entries apply in this order.
ALLOWED = (
    Allowed("0.4.0", CORRECTED, matchers.second_best, examples.second_best_scores,
            "A `max` or `min` that beat nothing was listed as applied. It is an attempt."),
    Allowed("0.6.0", ADDED, members(r"/response/body/aggregates/\d+/differences"), examples.preview_of_items,
            "A preview lists the values that would change."),
    Allowed("0.4.0", CHOSEN, matchers.update_for_check, examples.checked_mail,
            "A check that does not handle `update` overlooked an edited entry. It gets a `delete` and an `append`.",
            later=Contradiction("0.5.0", "Give the check a branch for `update`.", examples.mail_checked_for_updates)),
    Allowed("0.4.0", ADDED, members(r".*/(arguments/event|changes/\d+|streams/changes/\d+/change)/attempts"),
            examples.ineffective_removal, "Checks, servers' streams and the changes of an event list attempts."),
    Allowed("0.4.0", CHOSEN, matchers.short_value_accepted, examples.number_with_max_length,
            "`maxLength` rejected numbers, booleans and short arrays, which 0.3 accepted.", diverges=True,
            later=ONLY_STRINGS),
    Allowed("0.4.0", CHOSEN, matchers.short_value_not_listed, examples.max_length_after_number,
            "For the same reason, a new schema listed such a stored value as a contradiction.", later=ONLY_STRINGS),
    Allowed("0.4.0", CHOSEN, matchers.key_removal_accepted, examples.marker_without_label,
            "A permitted `set` of a map got 403, although it removed no other player's key.", diverges=True,
            later=Contradiction("0.5.0", "Allow `/map/*` instead of `/map`.", examples.marker_with_rule_for_keys)),
    Allowed("0.4.0", CORRECTED, matchers.zero_counter_removed, examples.canceled_bounded_counter,
            "Canceling the writes of a bounded counter one by one left the counter at 0.", diverges=True),
    Allowed("0.4.0", CORRECTED, matchers.recreation_kept, examples.canceled_deletion_before_recreation,
            "Canceling a deletion merged the old aggregate into a new one, with `initial` twice.", diverges=True),
    Allowed("0.4.0", CORRECTED, matchers.survivors_kept, examples.canceled_before_deletion_with_old_base,
            "A rollback repeated a later DELETE without its `Base-Version`, and lost what had survived it.",
            diverges=True),
    Allowed("0.4.0", CORRECTED, matchers.restored_event_canceled, examples.rollback_of_restored_event,
            "An event counted as canceled although its rollback was canceled.", diverges=True),
    Allowed("0.4.0", CORRECTED, matchers.place_among_equals, examples.restored_equal_element,
            "A rollback restored a list element on the wrong side of an equal one.", diverges=True),
    Allowed("0.4.0", CORRECTED, matchers.dependent_deletion, examples.preview_before_deletion,
            "A preview omitted a deletion from `dependents` if it had removed only bounded counters of the event."),
    Allowed("0.4.0", CORRECTED, matchers.notation_restored, examples.restored_notation,
            "A rollback left 3 where the restored state has 3.0, or the reverse.", diverges=True),
    Allowed("0.4.0", CORRECTED, matchers.creation_listed_last, examples.emptied_board_with_old_base,
            "A PUT with an old `Base-Version` could renew a removed collection. Its `create` now comes last.",
            later=Contradiction("0.5.0")),

    Allowed("0.3.0", CORRECTED, matchers.edit_with_old_base, examples.edit_of_deleted_mail,
            "An edit with an old `Base-Version` restored deleted entries, or moved untouched ones.", diverges=True),
    Allowed("0.3.0", CORRECTED, matchers.untouched_entries, examples.deleted_mail,
            "An edit or rollback of a log rewrote other entries, which concurrent writes duplicated.", diverges=True),
    Allowed("0.3.0", CHOSEN, matchers.inferred_update, examples.edited_mail,
            "The history and streams show an edited log entry as `update`.", diverges=True,
            later=Contradiction("0.4.0", "Send a `delete` and an `append`.", examples.replaced_mail)),
    Allowed("0.3.0", CORRECTED, matchers.restored_best, examples.restored_best_score,
            "A rollback restored a best score with `to`, which overwrote a better, concurrent one.", diverges=True),
    Allowed("0.3.0", ADDED, members(r".*/ops/\d+/(ids|time|after|before)"), examples.entries,
            "Operations on logs and lists name their entries."),
    Allowed("0.3.0", ADDED, members(r"/response/body/(entries/\d+/(id|time)|since|older)"), examples.entries,
            "Entries have ids and times, and their pages have cursors."),
    Allowed("0.3.0", ADDED, members(r".*/arguments/event/time"), examples.entries, "Checks get the event's time."),
    Allowed("0.3.0", ADDED, members(r"(?!/streams/player).*/(body|event|change|\d+)/attempts"),
            examples.second_best_scores, "Events list the operations that changed nothing."),
    Allowed("0.3.0", ADDED, members(r"/response/body/warnings"), examples.error_of_blind_writer,
            "A schema gets warnings about its access rules."),
    Allowed("0.3.0", ADDED, members(r".*/(body|data)/keptSeasons"), examples.rollback_across_seasons,
            "A rollback lists the seasons that it cannot change."),
    Allowed("0.3.0", CORRECTED, matchers.hidden_operation, examples.error_of_blind_writer,
            "The position of an error revealed data to a player who may not read it."),
    Allowed("0.3.0", CORRECTED, matchers.long_array_rejected, examples.long_text_in_array,
            "A long text in an array evaded `maxLength`.", diverges=True),
    Allowed("0.3.0", CORRECTED, matchers.key_removal_rejected, examples.marker_without_other_player,
            "A player who may only `set` removed the keys of other players.", diverges=True),
    Allowed("0.3.0", CHOSEN, matchers.undeclared_key_removal_rejected, examples.public_marker_without_label,
            "If every player may `set` a map, the removal of any undeclared key needs `unset`.", diverges=True,
            later=Contradiction("0.4.0", "Add `unset` to the rule.", examples.public_marker_with_unset)),
    Allowed("0.3.0", CORRECTED, matchers.grant_paid_once, examples.grant_after_change_of_type,
            "A grant was paid again after its counter had changed type.", diverges=True),
    Allowed("0.3.0", CORRECTED, matchers.recreated_bounded_counter, examples.recreated_bounded_counter,
            "A bounded counter got a wrong value if one event wrote, removed and created it.", diverges=True),
    Allowed("0.3.0", CORRECTED, matchers.deletion_of_nothing, examples.deletion_with_old_base,
            "A DELETE with an old `Base-Version` returned 404 for an aggregate that exists.", diverges=True),
    Allowed("0.3.0", CORRECTED, matchers.surviving_second_best, examples.second_best_and_old_base,
            "A removal with an old `Base-Version` also lost a later, second-best value.", diverges=True),
    Allowed("0.3.0", CORRECTED, matchers.removed_bounded_counter, examples.rollback_of_deletion,
            "A rollback to a version before a deletion left a later bounded counter.", diverges=True),
    Allowed("0.3.0", CORRECTED, matchers.later_writes_kept, examples.canceled_record,
            "Canceling an event lost later writes of its fields, or restored what they had replaced.", diverges=True),
    Allowed("0.3.0", CORRECTED, matchers.initial_amount_and_later_writes_kept, examples.canceled_rewritten_creation,
            "Canceling the first event did both: it lost later writes, and took the `initial` amounts.", diverges=True),
    Allowed("0.3.0", CORRECTED, matchers.ended_season, examples.rollback_in_ended_season,
            "A rollback in an ended season reported `already_rolled_back`, although the score remained.",
            later=Contradiction("0.4.0")),
    Allowed("0.3.0", CHOSEN, matchers.emptied_log, examples.emptied_mail,
            "A log whose first entry was edited disappears with its last entry, like other logs, instead of being [].",
            diverges=True, later=Contradiction("0.4.0", "Begin the log with `create`.", examples.emptied_created_mail)),

    *(Allowed(release, ADDED, matchers.places_named, examples.preview_of_overwritten_value,
              "A preview lists the places where a canceled change is not reversed.") for release in ("0.5.0", "0.6.0")),
    *(entry for release in ("0.3.0", "0.4.0") for entry in (
        Allowed(release, CORRECTED, matchers.cancellation_recorded, examples.canceled_overwritten_value,
                "A cancellation without a visible effect was rejected, so its event could return.", diverges=True),
        Allowed(release, CORRECTED, matchers.initial_amount_kept, examples.canceled_creation,
                "Canceling its first event took the `initial` amounts from an aggregate.", diverges=True),
        Allowed(release, CORRECTED, matchers.initial_amount_given_again, examples.recreation_from_version_0,
                "A PUT with `Base-Version: 0` re-created an aggregate without its `initial` amounts.", diverges=True),
        Allowed(release, CORRECTED, matchers.increment_by_zero, examples.rollback_to_equal_counter,
                "A rollback listed an increment by 0 for a counter that had its earlier value."),
        Allowed(release, CORRECTED, matchers.set_without_presence, examples.restored_remove_wins_set,
                "A restored `set_rw` stayed as [] when it was emptied, unlike the original.", diverges=True),
        Allowed(release, CORRECTED, matchers.dependent_on_type, examples.preview_of_changed_type,
                "A preview omitted a write from `dependents` that needs the type which the event gave its field."),
        Allowed(release, ADDED, members(r".*/(body|data)/uncertain"), examples.restoration_without_expiry,
                "A rollback lists the fields whose result is uncertain."),
        Allowed(release, ADDED, members(r"/response/body/obstacle"), examples.preview_of_overdraft,
                "A preview says why its rollback would fail."),
    )),
)


def allowed_for(release):
    return [entry for entry in ALLOWED if entry.release == release.version]
