"""The cost of an export, of audit searches and of an erasure, on a small and on a large PostgreSQL database.

SQL generates the events and as many audit entries (tests/support/large_database.py). Each figure is the least of three
requests. Pages and server time, with planning, are those of all statements during the request, from pg_stat_statements.
The exit status is 1 if the large database needs more than three times the pages. 20 million need about 14 GB of disk.

usage: database_figures.py GLOBALSTATE [--layout plain|compact] [--small EVENTS] [--large EVENTS]
"""
import argparse
import sys

from support.large_database import SETTINGS, large_database
from support.postgres import Postgres


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--layout", choices=("plain", "compact"), default="plain")
    parser.add_argument("--small", type=int, default=200_000)
    parser.add_argument("--large", type=int, default=20_000_000)
    options = parser.parse_args()
    with Postgres(**SETTINGS, shared_buffers="512MB", max_wal_size="4GB") as server, \
            large_database(options.program, server, options.layout, options.small) as small, \
            large_database(options.program, server, options.layout, options.large) as large:
        before, after = small.measure_requests(), large.measure_requests()
    print(f"{options.layout} layout, {options.small:,} / {options.large:,} events and audit entries\n")
    print("| Request | Pages | Server time, ms | Elapsed time, ms |\n|---|---|---|---|")
    for name, (pages, server_ms, elapsed_ms) in before.items():
        print(f"| {name} | {pages:,.0f} / {after[name].pages:,.0f} | {server_ms:.1f} / {after[name].server_ms:.1f} "
              f"| {elapsed_ms:.0f} / {after[name].elapsed_ms:.0f} |")
    return int(any(after[name].pages > 3 * cost.pages for name, cost in before.items()))


if __name__ == "__main__":
    sys.exit(main())
