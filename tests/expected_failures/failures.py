"""The project's list of expected failures: wrong results of the product that are known and not fixed."""
from expected_failures import expiry, returns, rollbacks, schemas
from expected_failures.entry import FAILURES

__all__ = ["FAILURES", "expiry", "returns", "rollbacks", "schemas"]  # Importing a module adds its entries.
