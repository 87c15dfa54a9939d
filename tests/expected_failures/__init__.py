"""The list of the product's known faults, and the scripts that reproduce them."""
