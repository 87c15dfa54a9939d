"""Importing this module makes the CRDT model and the cluster helpers of the neighbouring folders importable."""
import pathlib
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parent / folder) for folder in ("model", "integration", "support")]
