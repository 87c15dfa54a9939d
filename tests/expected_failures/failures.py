"""The project's list of expected failures: wrong results of the product that are known and not fixed."""
from expected_failures import expiry, replication, returns, rollbacks, schemas
from expected_failures.entry import FAILURES

__all__ = ["FAILURES", "expiry", "replication", "returns", "rollbacks", "schemas"]  # An import adds the entries.
