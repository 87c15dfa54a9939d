"""The project's list of expected failures: wrong results of the product that are known and not fixed."""
from expected_failures import expiry, following, replication, returns, rollbacks, schemas
from expected_failures.entry import FAILURES

# An import adds the entries.
__all__ = ["FAILURES", "expiry", "following", "replication", "returns", "rollbacks", "schemas"]
