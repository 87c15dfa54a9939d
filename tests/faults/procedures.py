"""The table of procedures, and their turns in a sample."""
from typing import Callable, NamedTuple

import commands
import preparations
import replacements
import serving
from plan import FAULTS

TURNS = 13


class Procedure(NamedTuple):
    run: Callable
    prepare: Callable
    region_count: int = 1
    needs_directory: bool = False  # An earlier release has left data there that the database lacks.
    layout: str = ""  # of its PostgreSQL database; without one, the procedure uses SQLite

    @property
    def faults(self):
        may_lose_directory = bool(self.layout) and not self.needs_directory
        return [name for name, fault in FAULTS.items() if may_lose_directory or not fault.loses_directory]


ON_BOTH_STORES = {
    "writes": Procedure(serving.writes, preparations.truncated),
    "start": Procedure(serving.start, preparations.truncated),
    "erasure": Procedure(serving.erasure, preparations.played),
    "schema": Procedure(serving.schema, preparations.played),
    "backup": Procedure(commands.backup, preparations.backed_up),
    "restore": Procedure(commands.restore, preparations.backed_up),
    "restore-at": Procedure(commands.restore_at, preparations.backed_up),
    "split": Procedure(commands.split, preparations.played),
    "upgrade": Procedure(serving.upgrade, preparations.released, needs_directory=True),
    "join": Procedure(serving.join, preparations.before_join, 2),
    "return": Procedure(serving.come_back, preparations.suspended, 3),
    "return-snapshot": Procedure(serving.come_back, preparations.suspended_without_rewind_point, 3),
    "migration": Procedure(serving.come_back, preparations.merging_with_note_files, 3, needs_directory=True),
}
REPLACEMENTS = {
    "restored-database": Procedure(replacements.restored_database, preparations.watched),
    "failover": Procedure(replacements.failover, preparations.watched),
    "foreign-directory": Procedure(replacements.foreign_directory, preparations.watched),
    "new-machine": Procedure(replacements.new_machine, preparations.watched),
}
ON_POSTGRES = {
    **ON_BOTH_STORES,
    "conversion": Procedure(commands.restore, preparations.backed_up_on_sqlite),
    "takeover": Procedure(serving.takeover, preparations.with_standby),
    **REPLACEMENTS,
}
PROCEDURES = {**ON_BOTH_STORES,
              **{"pg-" + name: procedure._replace(layout="plain") for name, procedure in ON_POSTGRES.items()},
              "pg-compact": Procedure(commands.compact, preparations.truncated, layout="plain"),
              "compact-segments": Procedure(serving.segments, preparations.truncated, layout="compact"),
              **{"compact-" + name: procedure._replace(layout="compact") for name, procedure in ON_POSTGRES.items()
                 if not procedure.needs_directory}}
IN_EVERY_SAMPLE = ["pg-" + name for name in REPLACEMENTS]  # Out of their turn, these run only without a fault.


def in_turn(seed):
    """The names of a sample. TURNS consecutive seeds reach every procedure."""
    return list(PROCEDURES)[seed % TURNS::TURNS]
