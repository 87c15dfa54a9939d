"""The seed for tests that draw their own random input: TEST_SEED, which the runner sets, or a fresh one."""
import os
import random

SEED = int(os.environ.get("TEST_SEED", "0")) or random.randrange(1, 1_000_000)
print(f"TEST_SEED={SEED}", flush=True)
