"""The seed for tests that draw their own random input: TEST_SEED, which the runner sets, or else 1.

Importing this module also seeds the functions of the module `random`.
"""
import os
import random

SEED = int(os.environ.get("TEST_SEED", "1"))
random.seed(SEED)
print(f"TEST_SEED={SEED}", flush=True)
