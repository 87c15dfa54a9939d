"""Fixed episodes, for what random episodes rarely or never do."""
from observer import MIRROR, Request
from support.builders import assign, increment, op

PLAYER = {"subject": "ada", "scope": "player"}
MAIL = [{"id": 1, "gold": 3}, {"id": 2, "gold": 4}]


def begin(episode, **schema):
    episode.define(schema)
    episode.put({"name": "ada"})
    episode.listen("changes", content="changes")


def score(**value):
    return op("score", "/board", member="ada", **value)


def checked_mail(episode):
    begin(episode, check=MIRROR)
    episode.patch(op("append", "/chat", values=MAIL))
    episode.put({"name": "ada", "chat": [{"id": 1, "gold": 5000}, MAIL[1]]})


def second_best_scores(episode):
    begin(episode, check=MIRROR)
    for points in (100, 60, 70, 50, 120):
        episode.patch(score(max=points), op("min", "/lap", by=-points))


def marker_without_label(episode):
    begin(episode, fields={"/items": {"type": "set"}},
          access={"read": ["/items"], "write": {"/marker": {"who": ["/items"], "ops": ["set"]}}})
    episode.patch(op("add", "/items", value="ada"), assign("/marker", {"x": 1, "label": "here"}))
    episode.patch(assign("/marker", {"x": 2}), **PLAYER)


def renamed_and_indexed(episode):
    begin(episode, check=MIRROR, public={"maxAgeSeconds": 5}, fields={
        "/title": {"type": "register", "was": "/name"}, "/gold": {"type": "counter", "index": True}})
    episode.patch(assign("/title", "Ada"), increment("/gold", 5))
    for path in (f"/state/{episode.kind}?where=/gold:gte:5", f"/public/{episode.kind}/ada"):
        assert episode.send(Request("GET", path))["status"] == 200


def struck_score(episode):
    begin(episode, check=MIRROR)
    for each in (score(to=1), op("reset", "/board", season=1), op("strike", "/board", member="ada", season=0)):
        assert episode.patch(each)["status"] == 200
    episode.send(Request("GET", episode.url() + "/entries?path=/board&season=0"))


EXAMPLES = (checked_mail, second_best_scores, marker_without_label, renamed_and_indexed, struck_score)
