"""The results of programs that the changelog permits to differ from those of the previous release."""
from typing import NamedTuple


class Allowance(NamedTuple):
    row: str  # a phrase of exactly one row in the current version's changelog
    programs: tuple[str, ...]  # such as "stored_lua/buy"; each must show the difference
    paths: str  # a regular expression for the parts of the result that may differ, such as "/steps/.*"


ALLOWANCES: tuple[Allowance, ...] = (
    Allowance("Its tokens have the audience `globalstate` by default",
              ('commands/token --subject ada --scopes "state:read player" --secret-file DIR/secret --issuer me '
               '--jti one',), "/output/aud"),
)
