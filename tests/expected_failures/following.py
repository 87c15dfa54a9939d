"""Expected failures of rollbacks that follow dependent events."""
from expected_failures.entry import expected_failure
from expected_failures.stage import BOUNDED, REGIONS, earn, expect


def follow(stage, *words):
    """Runs the command, and returns its status."""
    stage.read()  # The command's region now has all events.
    done = stage.cluster.run(
        "rollback", "--since", "2020-01-01T00:00:00Z", "--follow", "--yes", "--reason", "a test", *words,
        "--url", f"http://127.0.0.1:{stage.cluster['eu'].http_port}", "--token-file", stage.cluster.token_file)
    return done.returncode


@expected_failure(
    "If a kept event has spent a part of a bounded counter's canceled amount, `rollback --follow` cannot cancel the "
    "exploit. It still cancels the other purchases, and so refunds the cheater.",
    wrong={"status": 1, "gold": 995}, is_slow=True)
def blocked_follow_refunds_cheater(stage):
    stage.declare(BOUNDED)
    for event_type, amount in (("earned", 5), (stage.kind, 1000), ("kept", -10), ("bought", -990)):
        stage.call("POST", "/events",
                   {"aggregateType": stage.kind, "aggregateId": "a", "eventType": event_type, "ops": [earn(amount)]})
    status = follow(stage, "--event-type", stage.kind, "--keep", "kept")
    expect({"status": status, **stage.state()}, {"status": 1, "gold": 5})


@expected_failure(
    "If concurrent writes have together broken a bound, the later one is not dependent, although it needed the "
    "canceled amount too.",
    wrong={"gold": -95}, is_slow=True)
def follow_spares_concurrent_spending(stage):
    stage.declare({"/gold": {"type": "counter", "min": 0}})
    stage.write(earn(5))
    cheat = stage.write(earn(100))
    with stage.partition():
        for region in REGIONS:
            stage.write(earn(-100), region=region)
    stage.call("POST", "/rollback", {"events": [cheat["eventId"]], "follow": True})
    expect(stage.state(), {"gold": 5})
