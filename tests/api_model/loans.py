"""Borrowed and claimed homes (docs/guides/homes.md). A request that borrows leaves each home where it was, whatever its
result. So does a server's claim, except that the homes of its successful events stay in its region.
An event that names a `home` sends it there."""
from typing import Container, Iterable

from outcomes import expect
from session import Session, Step


class Loans:
    """Notes the homes before a request. Adds the header `Home` to `headers` if the step asks for it."""

    def __init__(self, session: Session, step: Step, keys: Iterable[str], headers: dict[str, str]) -> None:
        self.session, self.region, self.named = session, step["in"], step.get("home")
        if step.get("borrows") or step.get("claims"):
            headers["Home"] = "borrow" if step.get("borrows") else "claim"
        self.claims = headers.get("Home") == "claim" and "player" not in step
        world = session.world
        # A step's player may own the aggregate. The home of an aggregate that ends is released.
        lent = [key for key in keys if world.is_linked and world.schema(key).has_homes and self.lasts(key)
                and (step.get("borrows") or self.claims or self.named
                     or world.schema(key).home_follows_player and "player" not in step)]
        self.homes = {key: self.settled_home(key) for key in lent}

    def lasts(self, key: str) -> bool:
        state = self.session.world.state(key, self.region)
        return bool(state.exists and not state.expiry and not self.session.world.is_erased(key, self.region))

    def home(self, key: str, region: str) -> str:
        return str(self.session.get(region, f"/state/{self.session.name(key)}/home").json["region"])

    def settled_home(self, key: str) -> str:
        """No causal token covers the transfer for a rejected write. Only the holder names itself."""
        def agreed() -> list[str]:
            homes = {self.home(key, region) for region in self.session.regions.running()}
            record = self.session.get(self.region, "/state/gs.home." + self.session.name(key)).json
            return list(homes) if len(homes) == 1 and "lender" not in record.get("state", {}) else []

        return self.session.regions.wait(f"the regions agree on the home of {key}", agreed)[0]

    def check(self, written: Container[str]) -> None:
        """`written` has the aggregates of the request's successful events."""
        for key, home in self.homes.items():
            if self.lasts(key) and self.named and key in written:
                expect("home: after an event that names it", self.settled_home(key), self.named, key)
            elif self.lasts(key) and self.claims and key in written:
                expect("home: after a claim", self.settled_home(key), self.region, key)
            elif self.lasts(key):
                expect("home: after a loan", self.settled_home(key), home, key)
