"""Neither a request nor an SQL statement of the node reads many more pages when the history is ten times as long.

The test finds the statements in the source, and fails for one that statement_samples.py lacks.

usage: test_pages_read.py GLOBALSTATE
"""
import re
import subprocess
import sys
import unittest
from pathlib import Path

from statement_samples import BOUNDED, FILLING, PRECEDED_BY, SAMPLES, EXEMPT, EXEMPT_FILES
from support.large_database import SETTINGS, LargeDatabase, large_database
from support.postgres import Postgres
from support.sql_statements import Statement, read_statements

PROGRAM = sys.argv.pop(1)
LAYOUTS, SIZES = ("plain", "compact"), (16384, 163840)
NAMES = """SELECT relname FROM pg_class c
    WHERE relnamespace = 'global_state'::regnamespace AND relkind IN ('r', 'p', 'v')
    AND NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attname = 'only_row')
    UNION SELECT proname FROM pg_proc WHERE pronamespace = 'global_state'::regnamespace"""
# The pages of tables, indexes and TOAST tables that this transaction has read, also in triggers and while planning.
COUNTER = """CREATE FUNCTION pg_temp.pages() RETURNS numeric LANGUAGE plpgsql AS $$
    BEGIN RETURN (SELECT sum(pg_stat_get_xact_blocks_fetched(oid)) FROM pg_class WHERE oid >= 16384); END $$
    SET enable_seqscan = off SET jit = off SET plan_cache_mode = auto;"""
RUN = r"""SELECT pg_temp.pages() AS before \gset
{};
SELECT pg_temp.pages() - :before AS pages \gset
\echo :pages {}
ROLLBACK TO clean;"""
RUNS = 6  # the server considers a generic plan after five


def names_in(statement: Statement) -> set[str]:
    """Omits what only looks into the catalog, locks or appends."""
    harmless = r"to_reg\w+\('[^']*'\)|'[\w.]*'::regclass|\bLOCK [\w, ]+|^COPY [^;]* FROM STDIN[^;]*$"
    return set(re.findall(r"\w+", re.sub(harmless, "", statement.sql)))


def key_in(table: dict, statement: Statement, layout: str = "plain") -> str | None:
    if statement.name:
        return next((key for key in (f"{layout} {statement.name}", statement.name) if key in table), None)
    return next((key for key in table if " " in key and statement.sql.startswith(key)), None)


class PagesRead(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls) -> None:
        server = cls.enterClassContext(Postgres(**SETTINGS))
        cls.databases = {layout: [cls.enterClassContext(large_database(PROGRAM, server, layout, size))
                                  for size in SIZES] for layout in LAYOUTS}
        # The node cannot start on a database that has the `FILLING`.
        cls.requests = {layout: [each.measure_requests() for each in cls.databases[layout]] for layout in LAYOUTS}
        cls.names = {layout: {name for name, in cls.databases[layout][0].sql(NAMES)} - BOUNDED for layout in LAYOUTS}
        cls.all_statements = read_statements()
        growing = set.union(*cls.names.values())
        cls.statements = [each for each in cls.all_statements
                          if names_in(each) & growing and each.file not in EXEMPT_FILES]

    def statements_of(self, layout: str) -> list[Statement]:
        """Where two have one name, the compact layout's is in its folder, or else the later one."""
        foreign = set.union(*self.names.values()) - self.names[layout]
        chosen = {}
        for each in sorted(self.statements, key=lambda each: "compact" in each.file):
            is_compact = "compact" in each.file or each.name in chosen
            if not names_in(each) & foreign and not (is_compact and layout == "plain"):
                chosen[each.name or each.sql] = each
        return [each for each in chosen.values() if key_in(SAMPLES, each, layout)]

    def settings_of(self, statement: Statement) -> list[str]:
        """The settings of each connection that runs it."""
        def settings_in(file: str) -> str:
            return "".join(f"SET LOCAL {setting};" for each in self.all_statements if each.file == file
                           for setting in re.findall(r"SET ((?:enable_\w+|jit|plan_cache_mode) = \w+)", each.sql))

        if statement.name in PRECEDED_BY:
            return [next(each.sql + ";" for each in self.all_statements if each.name == PRECEDED_BY[statement.name])]
        files = {"postgres/project.c" if role == "GS_PG_PROJECTOR" else ""
                 for role in re.findall(r"\w+", statement.roles)} or {statement.file}
        return [settings_in(file) for file in sorted(files)]

    def measure(self, database: LargeDatabase) -> dict[str, int]:
        """The most pages that any run of each statement has read. Every run is rolled back."""
        script = FILLING + COUNTER
        keys = []
        for statement in self.statements_of(database.layout):
            keys.append(key_in(SAMPLES, statement, database.layout))
            sample, preparation, run = SAMPLES[keys[-1]], "", statement.sql
            if isinstance(sample, tuple):
                run = re.sub(r"%(\.\*|l+)[sud]", "%s", run) % sample
            elif not run.startswith("DO "):
                preparation, run = f"PREPARE s AS {run};", f"EXECUTE s {sample and f'({sample})'}"
            for settings in self.settings_of(statement):
                script += f"\nBEGIN; {settings} {preparation} SAVEPOINT clean;"
                script += RUN.format(run, len(keys) - 1) * (RUNS if preparation else 1) + "ROLLBACK; DEALLOCATE ALL;"
        ended = subprocess.run([Path(database.server.bin, "psql"), "-Xqb", "-o", "/dev/null", "-v", "ON_ERROR_STOP=1",
                                database.server.url(database.name, socket=True)],
                               input=script, capture_output=True, encoding="utf-8")
        self.assertEqual(ended.returncode, 0, ended.stderr)
        pages: dict[str, int] = {}
        for count, index in (map(int, line.split()) for line in ended.stdout.splitlines()):
            pages[keys[index]] = max(count, pages.get(keys[index], 0))
        return pages

    def assert_bounded(self, layout: str, small: dict[str, float], large: dict[str, float], slack: int) -> None:
        print(layout, ", ".join(f"{name[:30]} {small[name]:.0f}/{large[name]:.0f}" for name in small))
        self.assertEqual({name: (small[name], large[name]) for name in small if large[name] > 2 * small[name] + slack},
                         {}, f"these read more pages of the larger database in the {layout} layout")

    def test_every_statement_has_a_sample_or_a_reason(self) -> None:
        keys = {each: key_in(SAMPLES, each) or key_in(EXEMPT, each) for each in self.statements}
        self.assertEqual([f"{each.file}: {each.name or each.sql[:100]}" for each in keys if not keys[each]], [],
                         "add these to statement_samples.py")
        run = {key_in(SAMPLES, each, layout) for layout in LAYOUTS for each in self.statements_of(layout)}
        self.assertEqual((SAMPLES.keys() - run) | (EXEMPT.keys() - keys.values()), set(),
                         "no statement has these keys")

    def test_statements(self) -> None:
        for layout in LAYOUTS:
            with self.subTest(layout):
                self.assert_bounded(layout, *map(self.measure, self.databases[layout]), slack=15)

    def test_requests(self) -> None:
        """The slack covers the background statements that may coincide with a request."""
        for layout in LAYOUTS:
            with self.subTest(layout):
                self.assert_bounded(layout, *({name: cost.pages for name, cost in costs.items()}
                                              for costs in self.requests[layout]), slack=300)


if __name__ == "__main__":
    unittest.main()
