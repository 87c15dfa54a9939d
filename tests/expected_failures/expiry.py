"""Expected failures of expiry."""
from expected_failures.entry import expected_failure
from expected_failures.stage import NAME, earn, expect


@expected_failure(
    "A write that is concurrent with the deletion of an expiring aggregate never expires.",
    wrong=False)
def write_beside_deletion_never_expires(stage):
    stage.write(NAME, {"op": "expire", "inSeconds": 3600})
    with stage.partition():
        stage.delete()
        stage.write(earn(5), region="us")
    expect("expiresAt" in stage.read(), True)
