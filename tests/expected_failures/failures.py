"""The project's list of expected failures: wrong results of the product that are known and not fixed."""
from expected_failures import replication, returns, schemas
from expected_failures.entry import FAILURES

# An import adds the entries.
__all__ = ["FAILURES", "replication", "returns", "schemas"]
