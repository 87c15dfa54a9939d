"""The four kinds of change that a program of a release may see. Any other difference is a break."""
CORRECTED, ADDED, CHOSEN, STRICT = KINDS = ("corrected result", "addition", "explicit choice", "strict finding")
