"""The write steps: `patch`, `put`, `create`, `delete`, `events` (one event or a batch), `retry` and `move_home`."""
import time
from typing import Any, Optional

import access
import removals
import audits
import duplicates
import entry_ids
import known
from loans import Loans
from outcomes import Difference, Skip, Undetermined, expect, text
from predict import DELETE, Ops, Prediction, predict
from regions import TRANSIENT, Answer, code_of
from schemas import Schema
from session import Sent, Session, Step, Version, actor_of, expect_refusal, expect_status, prefix_of, timestamp
from state import Interval, Path, Period, State
from usage import ops_in
from world import Event, type_of
from values import pointer, to_pointer

SEPARATED_WAIT_MS, LINKED_WAIT_MS = 50, 10_000
OMITTED_ABOVE_BYTES = 64 * 1024


class Write:
    """One request. Its events are predicted before it is sent, so that an undetermined request is never sent."""

    def __init__(self, session: Session, step: Step) -> None:
        self.session, self.world, self.step, self.region = session, session.world, step, step["in"]
        self.route, self.mode = step["do"], step.get("mode", "single")
        self.period = Period(time.time())
        self.events = [{key: [self.timed(entry_ids.resolve(session, key, self.region, op)) for op in ops]
                        for key, ops in event.items()} for event in events_of(step)]
        self.keys = sorted({key for event in self.events for key in event})
        self.actor = "player:" + step["player"] if "player" in step else actor_of(step)
        # The aggregates whose ids the node chooses.
        self.chosen = [key for key in self.keys if self.route == "create" or key in step.get("chosen", ())]
        if any(self.world.history(key, self.world.events) for key in self.chosen):
            raise Skip("the aggregate already has an id")
        # Homes and rights remain available while a drained or suspended region is stopped.
        self.reaches_all = self.world.is_linked or session.regions.drained is not None or session.regions.is_suspended
        self.headers = {"Wait": str(LINKED_WAIT_MS if self.reaches_all else SEPARATED_WAIT_MS)}
        self.is_marked = bool(step.get("keyed") and step.get("marked"))  # as if an earlier attempt were delayed
        if self.is_marked:
            self.headers["Prefer"] = "retry"
        elif "deadline" in step:  # only for the first attempt, whose rejection must leave no trace
            self.headers["Prefer"] = f"deadline={step['deadline']}"
        if step.get("keyed"):
            self.headers["Idempotency-Key"] = f"key-{session.serial}-{step['n']}"
        self.written: set[str] = set()  # by the events that succeeded, unless their `once` name was used
        self.members: dict[str, Any] = {}  # of the body, beside the operations
        # The step's `once` names each of its events that changes one aggregate.
        self.names = [step.get("once") if len(event) == 1 else None for event in self.events]
        self.base: Optional[frozenset[Event]] = None
        self.may_lack_rights = self.drops_rights = False
        self.precondition_refusals = self.add_conditions()
        self.before = {key: self.world.state(key, self.region) for key in self.keys}
        self.unreachable_rights = self.read_unreachable_rights()

    def timed(self, op: dict[str, Any]) -> dict[str, Any]:
        """A script gives an expiry time relative to the step (`inMs`). The model needs it as an interval (`when`).
        A script gives a long text by its length (`textBytes`)."""
        if "textBytes" in op:
            return {"op": op["op"], "path": op["path"], "value": "x" * op["textBytes"]}
        if op["op"] != "expire":
            return op
        if "inMs" in op:
            at = round(self.period.start + op["inMs"] / 1000, 3)
            return {"op": "expire", "at": timestamp(at + 0.0001), "when": Interval(at, at)}
        return {**op, "when": self.period.after(op["inSeconds"]) if "inSeconds" in op else None}

    def add_conditions(self) -> set[str]:
        """Adds the step's preconditions to the request. Returns the code of the one that fails, if any."""
        step, key = self.step, self.keys[0]
        if "base" in step:
            version = self.version(step["base"])
            self.headers["Base-Version"], self.base = version.etag, version.events
        if "ifMatch" in step:
            version = self.version(step["ifMatch"])
            self.headers["If-Match"] = version.etag
            return set() if is_unchanged(self.session, version, self.region) else {"precondition_failed"}
        if step.get("ifAbsent"):
            self.headers["If-None-Match"] = "*"
            return {"precondition_failed"} if self.world.state(key, self.region).exists else set()
        if "versionOffset" in step:
            item = self.session.fetch(key, self.region)
            if item is None or self.world.state(key, self.region).bounded_paths() or self.session.has_expired(
                    key, self.region):
                raise Skip("nodes may write events of their own to the aggregate")
            self.members["expectedVersion"] = item["version"] + step["versionOffset"]
            return {"version_conflict"} if step["versionOffset"] else set()
        return set()

    def version(self, number: int) -> Version:
        version = self.session.versions.get(number)
        if version is None or version.key != self.keys[0] or not version.events <= self.world.known[self.region]:
            raise Skip("the read that it refers to is missing, or saw what this region lacks")
        return version

    def request(self) -> tuple[str, str, Any, dict[str, str]]:
        def sendable(ops: Ops) -> Ops:
            return [{name: value for name, value in op.items() if name not in ("when", "entry")} for op in ops]

        def address(key: str) -> dict[str, str]:
            if key in self.chosen:
                return {"aggregateType": self.session.name(type_of(key)), "prefix": prefix_of(key)}
            return self.session.address(key)

        def event_body(index: int) -> dict[str, Any]:
            changes = [{**address(key), "ops": sendable(ops)} for key, ops in self.events[index].items()]
            home = {"home": self.step["home"]} if "home" in self.step else {}
            return {"eventType": self.event_type(index), **name(index), **home,
                    **(changes[0] if len(changes) == 1 else {"changes": changes})}

        def name(index: int) -> dict[str, str]:
            return {"once": self.names[index]} if self.names[index] else {}

        if self.route == "events":
            bodies = [event_body(index) for index in range(len(self.events))]
            body = bodies[0] if self.mode == "single" else {"events": bodies, "atomic": self.mode == "atomic"}
            return "POST", "/events", body, self.headers
        if self.route == "create":
            path = f"/state/{self.session.name(type_of(self.keys[0]))}?prefix={prefix_of(self.keys[0])}"
            return "POST", path, self.step["document"], self.headers
        body = {"patch": {"ops": sendable(self.events[0][self.keys[0]]), **self.members, **name(0)},
                "put": self.step.get("document"), "delete": None}[self.route]
        return self.route.upper(), "/state/" + self.session.name(self.keys[0]), body, self.headers

    def event_type(self, index: int) -> str:
        return f"event{index}" if self.route == "events" else "state." + self.route.replace("create", "put")

    def predict(self, index: int) -> Prediction:
        prediction = predict(self.world, self.region, self.events[index], self.period, self.step.get("keyed", False),
                             self.base, self.names[index], self.unreachable_rights)
        prediction.refusals |= set() if prediction.is_applied else self.precondition_refusals
        if self.mode == "atomic" and len({bool(self.world.schema(key).ttl) for key in self.keys}) > 1:
            prediction.refusals.add("volatile_type")
        if "player" in self.step:
            key, ops = self.keys[0], self.step["ops"]
            if self.names[0] or not access.may_write(*self.player_context(self.before[key]), ops):
                prediction.refusals = {"forbidden"}
        if self.region == self.session.regions.drained:
            prediction.refusals.add("draining")
        return prediction

    def player_context(self, state: State) -> tuple[Schema, State, str, str]:
        key = self.keys[0]
        return self.world.schema(key), state, self.session.address(key)["aggregateId"], self.step["player"]

    def may_read(self, state: State) -> bool:
        return "player" not in self.step or access.may_read(*self.player_context(state))

    def predict_all(self) -> list[Prediction]:
        """Each event sees those before it that are accepted. The model is left as it was."""
        events, known_before, predictions = list(self.world.events), dict(self.world.known), []
        try:
            for index in range(len(self.events)):
                predictions.append(self.predict(index))
                if not predictions[-1].refusals and not predictions[-1].is_applied:
                    self.world.add(predictions[-1].event)
        finally:
            self.world.events, self.world.known = events, known_before
        return predictions

    # Refusals that depend on where rights and homes are

    def home_is_unreachable(self) -> bool:
        homed = [key for key in self.keys if self.world.schema(key).has_homes and not self.reaches_all
                 and key not in self.chosen and not self.world.is_erased(key, self.region)]
        homes = [self.session.get(self.region, f"/state/{self.session.name(key)}/home").json["region"] for key in homed]
        return any(home not in self.world.group(self.region) for home in homes)

    def read_unreachable_rights(self) -> Optional[dict[Path, int]]:
        """For a request that only removes. The model does not track who holds rights, or who may spend a pool."""
        key, ops = self.keys[0], [op for event in self.events for each in event.values() for op in each]
        paths = self.before[key].bounded_paths()
        if self.reaches_all or not paths or len(self.keys) > 1 or ops != DELETE and [
                op.get("force") for op in ops] != [True]:
            return None
        shown = (self.session.fetch(key, self.region) or {}).get("rights", {})
        held = {path: shown.get(to_pointer(path), {}).get("regions", {}) for path in paths}
        if any(sum(held[path].values()) != self.before[key].rights(path) for path in paths):
            return None
        group = self.world.group(self.region)
        return {path: sum(amount for region, amount in held[path].items() if region not in group) for path in paths}

    def reuses_unconfirmed_id(self, predictions: list[Prediction]) -> bool:
        return any(editor.made and self.world.may_await_deletion(key, self.region)
                   for prediction in predictions if not prediction.refusals
                   for key, editor in prediction.editors.items())

    def lacks_own_rights(self, predictions: list[Prediction]) -> bool:
        """A separated region is sure to spend only the rights that it holds itself."""
        if any(prediction.revives_rights for prediction in predictions):
            return True
        for key in set(self.keys) - set(self.chosen):
            editors = [prediction.editors[key] for prediction in predictions if key in prediction.editors]
            if any(editor.made for editor in editors) and self.world.may_await_dropped_rights(key, self.region):
                return True
            for path in {path for editor in editors for path in editor.spent}:
                rights = (self.session.fetch(key, self.region) or {}).get("rights", {}).get(to_pointer(path), {})
                if rights.get("regions", {}).get(self.region, 0) < sum(editor.spent[path] for editor in editors):
                    return True
        return False

    def play(self) -> None:
        predictions = self.predict_all()
        if self.home_is_unreachable() and (not self.step.get("probe") or self.mode == "batch"):
            raise Skip("the home is unreachable")
        is_unconfirmed = self.reuses_unconfirmed_id(predictions)
        if is_unconfirmed and not self.step.get("probe"):
            raise Skip("the write would wait for the deletion of an expired aggregate")
        self.may_lack_rights = not self.reaches_all and self.lacks_own_rights(predictions)
        self.drops_rights = any(prediction.event.drops_rights for prediction in predictions)

        def is_transient(answer: Answer) -> bool:
            code = code_of(answer)
            if not self.is_marked and self.headers.pop("Prefer", None) == "deadline=0" and answer.status < 400:
                raise Difference("write: applied after its deadline", text(self.step))
            if code == "insufficient_rights":  # a loaded machine can make a linked region look unreachable
                return answer.json.get("reason") == "unreachable" and not self.may_lack_rights
            if code == "overloaded" and is_unconfirmed:
                return "expired" not in answer.json["detail"]
            return code in TRANSIENT and not (code == "home_unreachable" and self.home_is_unreachable())

        def tries_again(answer: Answer) -> bool:
            is_repeated = is_transient(answer)
            if is_repeated and self.is_marked and is_final(answer):  # the rejection has used up the key
                self.headers["Idempotency-Key"] += "+"
            return is_repeated

        if not self.world.is_linked:
            time.sleep(0.002)  # so that the nodes' clocks order concurrent writes as the model's clock does
        loans = Loans(self.session, self.step, set(self.keys) - set(self.chosen), self.headers)
        request = self.request()
        named = {self.session.name(key): key for key in self.keys if key not in self.chosen}
        answer = self.session.regions.call(self.region, *request, transient=tries_again, actor=self.actor,
                                           via=self.step.get("via", "json"), follows=list(named))
        self.period.end(time.time())
        if self.mode == "batch" and code_of(answer) != "draining":
            self.judge_batch(answer)
        else:
            self.judge_whole(answer, predictions)
        is_refused = answer.status >= 400 or answer.status == 207 and all(
            "error" in result for result in answer.json["events"])
        is_recorded = b'"status":503' not in answer.body and b'"reason":"unreachable"' not in answer.body
        is_kept = not is_refused or self.is_marked and (answer.status == 207 or is_final(answer))
        if self.step.get("keyed") and is_kept and is_recorded:
            self.session.sent[self.step["n"]] = Sent(request, self.region, answer, self.keys, self.actor, self.step)
        self.follow_up(answer)
        loans.check(self.written)
        # A rejected request may not have waited for its causal token.
        if self.step.get("via") == "socket+subscribe" and not is_refused and not self.drops_rights:
            for name, key in named.items():
                self.compare_live(key, self.session.regions.followed[name])

    def compare_live(self, key: str, message: dict[str, Any]) -> None:
        """A live query directly behind the write begins with the state and the permissions that the write left."""
        is_readable = self.may_read(self.world.state(key, self.region))
        expect("subscribe after a write", [body.get("code", kind) for kind, body in message.items()],
               ["snapshot" if is_readable else "forbidden"], text(message))
        if is_readable:
            state = next((item["state"] for item in message["snapshot"]["items"]), None)
            expect("subscribe after a write: state", state, self.session.shown(key, self.region), key)

    def is_permitted_refusal(self, problem: dict[str, Any], predictions: list[Prediction]) -> bool:
        """Rights can be unreachable only for a write that a region with all rights would accept."""
        if problem.get("code") == "insufficient_rights" and problem.get("reason") == "unreachable":
            if any(prediction.revives_rights for prediction in predictions):
                return True
            is_valid = not any(prediction.refusals for prediction in predictions)
            if not is_valid or not self.may_lack_rights:
                raise Difference("write: rights are unreachable", text(problem), is_timeout=is_valid)
            return True
        return problem.get("code") in ("home_unreachable", "overloaded")  # `play` retries unless it expects these

    def judge_whole(self, answer: Answer, predictions: list[Prediction]) -> None:
        """All events of the request are written, or none."""
        refusals = set().union(*(prediction.refusals for prediction in predictions))
        body = answer.json if answer.body else {}
        if answer.status >= 400 and self.is_permitted_refusal(body, predictions):
            return
        if refusals:
            self.judge_refusal(answer.status, body, predictions, refusals)
            return
        exists = predictions[-1].editors[self.keys[0]].view.exists if self.route != "events" else True
        exists = exists or self.names[0] is not None
        is_readable = self.route != "patch" or self.may_read(predictions[0].editors[self.keys[0]].view)
        if not is_readable:
            expect_status("write of a player who may not read", answer, 204)
        elif (self.base is None or self.route != "put") and not self.drops_rights:
            created = "document" in self.step and not self.before[self.keys[0]].exists or (
                self.route == "events" and any(not prediction.is_applied for prediction in predictions))
            expect_status("write", answer, 201 if created else 200 if exists and self.route != "delete" else 204)
        expect_status("write", answer, 200, 201, 204)
        if self.route == "create":
            self.session.adopt(self.keys[0], answer.headers["location"].split("/")[-1])
        for index, prediction in enumerate(predictions):
            self.accept(index, prediction, body["events"][index] if self.mode == "atomic" else body)
        if self.route in ("patch", "put", "create") and not self.drops_rights and is_readable:
            is_omitted = self.omits_state()
            expect("answer: stateOmitted", body.get("stateOmitted", False), is_omitted)
            if is_omitted:
                expect("answer: members of an omitted state", sorted({"state", "conflicts", "rights"} & set(body)), [])
                body = self.session.fetch(self.keys[0], self.region) or {}
            self.compare("answer", self.keys[0], body if "state" in body else None)

    def omits_state(self) -> bool:
        """No scenario has a state whose size is close to the limit."""
        names = {op["op"] for op in self.step["ops"]} - {"require"} if self.route == "patch" else set()
        return bool(names) and names <= {"score", "append"} and len(
            text(self.world.state(self.keys[0], self.region).document)) > OMITTED_ABOVE_BYTES

    def compare(self, what: str, key: str, item: Optional[dict[str, Any]]) -> None:
        audits.after_write(self.world, key, self.session.written.get(self.step["n"], []), self.before[key], item)
        self.session.compare(what, key, self.region, item)

    def judge_batch(self, answer: Answer) -> None:
        expect_status("batch", answer, 200, 201, 207)
        results = answer.json["events"]
        accepted = 200 if all(result.get("alreadyApplied") for result in results) else 201
        expect("batch: status", [answer.status, len(results)],
               [207 if any("error" in result for result in results) else accepted, len(self.events)])
        for index, result in enumerate(results):
            try:
                prediction = self.predict(index)
            except Skip as reason:
                raise Undetermined(str(reason)) from None
            problem = result.get("error")
            if problem and (problem["code"] in TRANSIENT or self.is_permitted_refusal(problem, [prediction])):
                continue
            if prediction.refusals:
                self.judge_refusal(problem["status"] if problem else 201, problem or result, [prediction],
                                   prediction.refusals)
            elif problem:
                raise Difference(f"batch: {problem['code']} instead of 201", text(problem))
            else:
                self.accept(index, prediction, result)

    def judge_refusal(self, status: int, body: Any, predictions: list[Prediction], refusals: set[str]) -> None:
        expect_refusal("write", status, body, refusals)
        if not self.may_read(self.before[self.keys[0]]):
            if body["code"] == "rule_violated":  # every 422 has `violations`; this one only repeats the problem
                expect("write: details for a player who may not read", [body["detail"], body["violations"]],
                       [body["title"], [{"rule": "rule_violated", "path": "", "detail": body["title"]}]])
            return
        refused = next(prediction for prediction in predictions if prediction.refusals)
        if body["code"] == "insufficient_rights" and refused.revives_rights and len(predictions) == len(self.keys) == 1:
            expect("write: reason", body.get("reason"), "unreachable")
        if body["code"] == "guard_failed":
            reasons = [reason for editor in refused.editors.values() for reason in editor.reasons]
            expect("write: reason", [body.get("reason")], reasons[:1] or [body.get("reason")])
        if refusals == {"rule_violated"} and len(refused.violations) == 1:
            (key, wanted), = refused.violations.items()
            seen = {(item["rule"], self.world.schema(key).stored(pointer(item["path"]))) for item in body["violations"]}
            expect("write: violations", sorted(seen), sorted(wanted))
            self.session.took_effect(key, "rule")

    def accept(self, index: int, prediction: Prediction, result: dict[str, Any]) -> None:
        event = prediction.event
        expect("write: alreadyApplied", result.get("alreadyApplied"), self.names[index] and prediction.is_applied)
        if prediction.is_applied:
            return
        self.written.update(self.events[index])
        for key, change in zip(self.events[index], result.get("changes", [result])):
            if self.route == "events" and key in self.chosen:
                self.session.adopt(key, change["aggregateId"])
        event.optional |= self.route != "events" and not self.names[index] and all(
            text(editor.start.document) == text(editor.view.document) for editor in prediction.editors.values())
        for key, editor in prediction.editors.items():
            if self.route == "events" and not editor.schema.ttl:
                change = next(each for each in result.get("changes", [result]) if self.session.key_of(each) == key)
                compare_ops(change["ops"], self.events[index][key], editor.counted_names)
            if editor.made and self.world.is_unacknowledged(key, self.region):
                raise Difference("write: an id is reused before its expiry is confirmed", f"{key} in {self.region}")
            if editor.schema.has_homes:
                self.check_single_home(key, event)
            if editor.schema.ttl:
                self.set_access_clock(key, event)
            self.session.took_effect(key, *self.features(key, prediction))
        self.session.commit(self.step, event, self.event_type(index))
        if "player" in self.step and not self.world.schema(self.keys[0]).ttl:
            answer = self.session.get(self.region, f"/events/{self.session.name(self.keys[0])}?limit=1000")
            for item in answer.json["events"]:
                if (item["actor"], item["eventType"]) == (self.actor, "state.patch"):
                    self.session.player_events.setdefault(item["eventId"], event)

    def set_access_clock(self, key: str, event: Event) -> None:
        """A server's change of the players of a volatile aggregate wins over concurrent writes (docs/players.md)."""
        state, history = self.world.state(key, self.region), self.world.history(key, self.world.known[self.region])
        old, new = (removals.players(self.world.schema(key), each) for each in (state, State(event.changes[key])))
        if not self.world.schema(key).access_fields():
            return
        earlier = history[-1].removed.get(key, {}) if history else {} if "player" in self.step else {
            removals.CREATION: event.clock}
        event.removed[key] = {**earlier, **dict.fromkeys(old - new, event.clock)}
        inherits = history and ("player" in self.step or old == new)
        if inherits and not state.exists and not self.world.is_linked:
            raise Undetermined("the rank of a volatile aggregate that a separated region created again is unspecified")
        own = -1 if "player" in self.step else event.clock  # a player's creation ranks below every write of a server
        event.access_clocks[key] = history[-1].rank(key)[0] if inherits else own

    def check_single_home(self, key: str, event: Event) -> None:
        rivals = [other for other in self.world.history(key, self.world.events) if other not in event.saw]
        if any(other.identity[0] and not other.optional for other in rivals) and not event.optional:
            raise Difference("home: two separated regions both wrote", f"{key}: {rivals[-1]} and {event}")

    def features(self, key: str, prediction: Prediction) -> list[str]:
        editor, history = prediction.editors[key], self.world.history(key, self.world.known[self.region])
        if text(editor.start.document) == text(editor.view.document):
            return sorted(editor.features & {"guard"})
        found = {
            "volatile": editor.schema.ttl,
            "home": editor.schema.has_homes and history and history[-1].region != self.region,
            "re-creation": not editor.start.exists and any(event.kind == "delete" for event in history),
            "base version": self.base is not None and any(event not in self.base for event in history),
            "several aggregates": len(prediction.editors) > 1,
            "retry": editor.schema.ttl and self.step.get("keyed"),  # a volatile write has no other effect of its key
            "drain": self.session.regions.drained,
            "player": "player" in self.step,
            "batch": self.mode != "single",
        }
        return [*editor.features, *(name for name, applies in found.items() if applies)]

    def follow_up(self, answer: Answer) -> None:
        """Checks the state, also after a refusal, and waits for effects that causal tokens do not cover."""
        for key in self.keys:
            schema, state = self.world.schema(key), self.world.state(key, self.region)
            if schema.has_homes and answer.status in (200, 201) and state is not self.before[key]:
                expect("home: header", answer.headers.get("home"), self.region)
            if schema.ttl or self.drops_rights:
                self.session.settle("after a write", key, self.world.group(self.region))
            elif self.route not in ("patch", "put") or answer.status >= 204:
                self.compare("after a write", key, self.session.fetch(key, self.region))
            if state.expiry is not self.before[key].expiry:
                self.session.regions.synchronise()


def is_final(answer: Answer) -> bool:
    """Whether the node records this rejection of a marked retry (docs/reference/api-reference.md)."""
    unsettled = ("version_conflict", "not_caught_up", "causal_token_lost", "region_retired", "cross_shard")
    return (answer.status in (400, 404, 409, 410, 412, 422) and code_of(answer) not in unsettled
            and "failover" not in answer.json)


def events_of(step: Step) -> list[dict[str, Ops]]:
    if "events" in step:
        return step["events"]
    put = [{"op": "set", "path": "", "value": step.get("document")}]
    return [{step["on"]: {"patch": step.get("ops"), "put": put, "create": put, "delete": DELETE}[step["do"]]}]


def compare_ops(listed: Ops, requested: Ops, counted_names: list[str]) -> None:
    """The answer lists the increments that counted: all of them, except a `once` increment that had counted before."""
    def amounts(ops: Ops) -> list[int]:
        return [op["by"] for op in ops if op["op"] == "increment" and "once" not in op and op["by"]]

    names = [op["once"] for op in listed if "once" in op and not op["once"].startswith("initial")]
    expect("answer: `once` increments in ops", names, counted_names)
    if not any(op["op"] == "set" for op in requested):
        removed = {op["path"] for op in listed if op["op"] == "unset"} if any("force" in op for op in requested) else ()
        own, wanted = [], amounts(requested)
        for op in (op for op in listed if amounts([op])):
            if op["path"] not in removed or op["by"] > 0 or wanted[len(own):][:1] == [op["by"]]:
                own.append(op["by"])
        expect("answer: increments in ops", own, wanted)
        if amounts(listed) != wanted:
            known.tolerate("forced_unset_lists_decrement", text(listed))


def is_unchanged(session: Session, version: Version, region: str) -> bool:
    """Whether the ETag of an earlier read must still match. Between the clear cases the docs leave it open."""
    world, key = session.world, version.key
    then, now = world.state_of(key, version.events), world.state(key, region)
    if text(then.document) != text(now.document):
        if world.schema(key).ttl and any(event.kind != "write" for event in world.history(key, world.events)):
            raise Skip("the ETag of a volatile aggregate that was created again is unspecified")
        return False
    if then is not now or now.bounded_paths() or session.has_expired(key, region):
        raise Skip("the ETag may or may not match after events that left the document as it was")
    if text(version.shown) != text(session.shown(key, region)):
        raise Skip("the ETag may or may not match after a rename")
    return True


def write(session: Session, step: Step) -> None:
    Write(session, step).play()


def move_home(session: Session, step: Step) -> None:
    key, world, path = step["on"], session.world, f"/state/{session.name(step['on'])}/home"
    if not (world.is_linked and world.schema(key).has_homes and world.state(key, step["in"]).exists) or (
            session.regions.drained):
        raise Skip("the aggregate has no home that can move")
    expect_status("home: transfer", session.regions.call(step["in"], "POST", path, {"region": step["to"]}), 200)
    expect("home: after a transfer", session.get(step["to"], path).json["region"], step["to"])
    session.verify("after a transfer of the home", key, step["to"])


def event_summaries(body: dict[str, Any], with_ops: bool) -> list[Any]:
    return [event["error"]["code"] if "error" in event else
            [event.get("eventId"), event.get("alreadyApplied"),
             [[change.get("aggregateId"), change.get("ops") if with_ops else None]
              for change in event.get("changes", [event])]]
            for event in body.get("events", [body])]


def apply_again(session: Session, sent: Sent, region: str) -> None:
    """The region lacks the request's events, so it decides the request itself. duplicates.py has the end."""
    number = sent.step["n"]
    again, earlier = Write(session, {**sent.step, "in": region}), session.written[number]
    if again.request()[:3] != sent.request[:3] or again.home_is_unreachable():
        raise Skip("the request cannot be repeated unchanged")
    session.written[number] = []
    try:
        again.play()
    finally:
        later = session.written[number]
        session.written[number] = later or earlier
    duplicates.note(session, earlier, later)


def retry(session: Session, step: Step) -> None:
    """Repeats a request with its key, possibly in another region, or (`altered`) sends another one under that key."""
    sent, region, world = session.sent.get(step["of"]), step["in"], session.world
    if sent is None or any(world.schema(key).ttl for key in sent.keys):
        raise Skip("no durable write with a key to repeat")
    if not world.is_linked and not step.get("altered") and duplicates.is_possible(session, step["of"], region):
        apply_again(session, sent, region)
        return
    if not world.is_linked and (region != sent.region or any(world.schema(key).has_homes for key in sent.keys)):
        raise Skip("the region may not have heard of the first request")
    if not world.owns(*sent.keys):
        raise Skip("an aggregate is in another shard")
    method, path, body, headers = sent.request
    actor = sent.actor
    is_erased = any(world.is_erased(key, region) for key in sent.keys)
    if step.get("altered") and (is_erased or actor.startswith("player:")):
        raise Skip("another request under the key, which may be refused for another reason")
    if step.get("altered"):
        other = {"ops": [{"op": "increment", "path": "/altered", "by": 1}]}
        answer = session.regions.call(region, "PATCH", "/state/" + session.name(sent.keys[0]), other,
                                      {"Idempotency-Key": headers["Idempotency-Key"]}, actor=actor)
        expect_refusal("reused key", answer.status, answer.json if answer.body else {}, ["idempotency_key_reused"])
        return
    via = "json" if path.endswith("/rollback") else step.get("via", "json")  # a WebSocket has no rollback route
    headers = {name: value for name, value in headers.items() if value != "retry"}  # like the delayed first attempt
    answer = session.regions.call(region, method, path, body, headers, actor=actor, via=via)
    if sent.answer.status >= 400:
        shown = ("code",) if actor.startswith("player:") else ("code", "reason")  # the read access may have changed
        expect_status("retry of a final rejection", answer, sent.answer.status)
        expect("retry: rejection", *([each.json.get(name) for name in shown] for each in (answer, sent.answer)))
        for key in sent.keys:
            session.verify("after a retry", key, region)
        return
    expect_status("retry", answer, 200, 201, 204, 207)
    expect("retry: Idempotency-Replayed", answer.headers.get("idempotency-replayed"), "true")
    expect("retry: Location", answer.headers.get("location"), sent.answer.headers.get("location"))
    if path.startswith("/actions/"):
        gone = {"eventId": sent.answer.json["eventId"], "resultGone": True}
        expect("retry: result", answer.json, gone if is_erased else sent.answer.json)
    elif method == "POST" and "?prefix=" not in path and not (is_erased and answer.status == 204):
        expect("retry: events", *(event_summaries(each.json, not is_erased) for each in (answer, sent.answer)))
        if is_erased:  # the response may repeat the request, but reveals nothing else
            expect("retry: erased operations", [op for op in ops_in(answer.json) if op not in ops_in(body)], [])
    for key in sent.keys:
        session.verify("after a retry", key, region)
        if any(key in event.changes and not event.optional for event in session.written.get(step["of"], [])):
            session.took_effect(key, "retry")
