"""The checks that must pass after every procedure, whichever fault has interrupted it."""
from supervised import PATIENCE, POLL_SECONDS
from support.compression import row_contents
from support.marks import mark, marks_in_files
from support.waits import wait_for

ERASED = "eve"  # a hero that the preparations erase


def serving(regions):
    return [node for node in regions if node.process is not None]


def check_ledger(regions, when):
    """A single region must have every write at once. Several regions get time to replicate them."""
    for node in serving(regions):
        if len(serving(regions)) > 1:
            wait_for(lambda: f"{when}, {regions.ledger.difference(node)}", lambda: not regions.ledger.difference(node),
                     PATIENCE, 3 * POLL_SECONDS)
        else:
            difference = regions.ledger.difference(node)
            assert not difference, f"{when}, {difference}"


def check_erased(regions, hero):
    for node in serving(regions):
        response = node.ask("GET", "/state/hero/" + hero)
        assert response.status == 410, f"the erased hero/{hero} is back in {node.region}: {response}"


def places_of(regions, hero):
    """The victim's files that contain the hero's marked texts, and its database if that does."""
    places, server = marks_in_files(regions.victim).get(hero, []), regions.server
    dump = server.run("pg_dump", "--data-only", regions.url) if server else ""
    return places + ["PostgreSQL"] * (mark(hero).encode() in row_contents(dump))


def check_health(node, expected_conditions):
    def problems():
        return [problem for problem in node.insist("GET", "/health")["problems"]
                if problem["code"] not in expected_conditions]
    wait_for(lambda: f"good health: {problems()}", lambda: not problems(), PATIENCE, 3 * POLL_SECONDS)
    node.insist("GET", "/history?actor=nobody")
    node.insist("GET", "/audit?limit=1")


def check_round(regions, when, retried_keys, check_more):
    """Compares the states before the retries, which would repair a lost write."""
    check_ledger(regions, when)
    check_erased(regions, ERASED)
    check_more()
    for key in retried_keys:
        regions.ledger.send(regions.victim, key)
    regions.ledger.write(regions.victim)
    check_ledger(regions, when + " and retries")


def check_law(regions, check_more=lambda: None, expected_conditions=()):
    """Ends the faults. The victim must have been started. `check_more` has the procedure's own assertions."""
    victim = regions.victim
    regions.plan.disarm()
    regions.ledger.write(victim)  # A node may report a failed background write only now, and exit.
    keys = list(regions.ledger.batches)
    check_round(regions, "after the fault", keys[::2], check_more)
    check_health(victim, expected_conditions)
    victim.kill()
    victim.launch().wait_serving()
    check_round(regions, "after a further start", keys[1::2], check_more)
    regions.kill()
    victim.must_run("verify", "--store", victim.store, "--trust", regions.trust_file)
