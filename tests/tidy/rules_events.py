"""Code in node/ reads events through the event cursor, and does not repeat its rules."""
import re

import c_source
from rules_operations import Sources

BELOW = ("node/core/", "node/model/", "node/store/", "node/history/event_cursor.c")
# The calls of each rule, and the paths that may also make them.
RULES = {
    # node/history/README.md gives the reason for each path.
    r"gs_past_record_load|gs_past_records_get|gs_batch_decode|methods->(?:origin_)?record": (
        "node/history/past.h", "node/history/past_record.c", "node/history/locate.c", "node/history/verify.c",
        "node/history/erase.c", "node/history/erasure_progress.c", "node/history/removal.c", "node/backup/",
        "node/insight/feed.c", "node/runtime/jobs/insight_keeper.c", "node/runtime/recovery/census.c",
        "node/service/live/cached_reader.c", "node/runtime/repair/graft.c", "node/split/",
        "node/history/log_sample.c", "node/runtime/recovery/store_look.c",
    ),
    r"gs_is_foreign|gs_event_is_owned|gs_event_has_foreign|gs_change_belongs_elsewhere": (
        "node/history/verify.c", "node/history/event_rows.c", "node/insight/insight.c",
        "node/runtime/recovery/census.c",
        # These ask about a state, and not about an event.
        "node/runtime/jobs/pruner.c", "node/runtime/jobs/remover.c", "node/service/history/erasure.c",
        "node/service/history/rollback.c", "node/service/history/rollback_set.c", "node/service/history/holdings.c",
        "node/backup/states.c",
    ),
    r"gs_erased_(?:has|hides_actor|hides_data|show_actor)": (
        "node/history/past_record.c", "node/history/erase.c", "node/history/subject_pass.c",
        "node/history/event_rows.c",
        # These hide states, audit entries or totals.
        "node/history/rebuild.c", "node/history/seasons.c", "node/service/access/audit_erased.c",
        "node/service/admin/analytics.c", "node/service/history/erasure.c", "node/service/history/rollback_set.c",
        "node/service/live/players.c", "node/service/live/state_follow.c", "node/service/rules/rules_check.c",
        "node/service/diagnosis/names.h", "node/service/history/holdings.c",
    ),
}


def check(tree: Sources) -> list[tuple[str, int, str, str]]:
    """Finds the calls that bypass the cursor."""
    found = []
    for path in tree.c_files:
        if not path.startswith("node/") or path.startswith(BELOW):
            continue
        for calls, exempt in RULES.items():
            pattern = re.compile(rf"\b({calls})\s*\(")
            if not path.startswith(exempt) and pattern.search(tree.text(path)):
                code = c_source.strip(tree.text(path))
                found += [(path, c_source.line_of(code, call.start()), "event-cursor",
                           f"{call[1]}: use node/history/event_cursor.h") for call in pattern.finditer(code)]
    return found
