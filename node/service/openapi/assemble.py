#!/usr/bin/env python3
"""Joins the parts of the OpenAPI document (README.md), and writes it as JSON, as a C source that holds it, and what the
program needs of it (routes.py). The C source also holds the document for game servers (game_servers.py).

usage: assemble.py OUT.json OUT.c HANDLERS.h ROUTES.c PART.yaml…"""
import copy
import hashlib
import json
import pathlib
import sys

import yaml

import game_servers
import routes

METHODS = ("get", "put", "post", "delete", "patch")
# What can happen to a request before its operation is looked at, to one with a body, and to one with a token.
ALWAYS = [("bad_request", 400), ("invalid_argument", 400), ("too_large", 413), ("expectation_failed", 417),
          ("head_too_large", 431), ("http_version_not_supported", 505), ("wrong_shard", 421),
          ("shard_required", 400)]
WITH_BODY = [("malformed_json", 400), ("duplicate_key", 400), ("invalid_utf8", 400), ("too_deep", 400),
             ("number_out_of_range", 400), ("request_timeout", 408), ("unsupported_media_type", 415)]
WITH_TOKEN = [("unauthorized", 401), ("forbidden", 403), ("banned", 403), ("not_caught_up", 409), ("rate_limited", 429),
              ("causal_token_lost", 409), ("region_retired", 409), ("overloaded", 503), ("store_unavailable", 503),
              ("out_of_memory", 503), ("shutting_down", 503), ("standby", 503), ("draining", 503)]
HEADERS = {401: {"WWW-Authenticate": "Authenticate"}, 429: {"Retry-After": "RetryAfter"},
           503: {"Retry-After": "RetryAfter"}, 409: {"ETag": "PresentETag", "Retry-After": "RetryUnreachable"},
           412: {"ETag": "PresentETag"}, 504: {"Location": "CreatedPath"}}
TIMING = {"Server-Timing": {"$ref": "#/components/headers/ServerTiming"}}
RATE = {name: {"$ref": f"#/components/headers/{name}"}
        for name in ("RateLimit-Limit", "RateLimit-Remaining", "RateLimit-Reset")}
# How an operation treats a token with aggregate patterns (`x-aggregates`), and the sentence that documents it.
PATTERNS = {"aggregate": "The token must cover the aggregate.",
            "type": "The token must cover every aggregate of the type.",
            "named": "The token must cover the aggregates that the request concerns.",
            "filtered": "The response omits data of aggregates that the token does not cover.",
            "unrestricted": "The token must not be restricted by aggregate patterns.",
            "none": "", "public": ""}
PROBLEM = "#/components/schemas/Problem"


def ref(kind, name):
    return {"$ref": f"#/components/{kind}/{name}"}


class Assembler:
    def __init__(self):
        self.document, self.codes = {}, {}
        self.components = {"schemas": {}, "parameters": {}, "headers": {}, "responses": {}}
        self.paths = {}

    def add_part(self, path):
        part = yaml.safe_load(path.read_text(encoding="utf-8"))
        if torn(part):
            raise SystemExit(f"{path}: quote the text in which this stands: {torn(part)}")
        if path.name == "document.yaml":
            self.document = part
        elif path.name == "codes.yaml":
            self.codes = {code: ([status] if isinstance(status, int) else status, advice)
                          for code, (status, advice) in part.items()}
        elif path.name == "shared.yaml":
            for kind, members in part.items():
                self.components[kind].update(members)
        else:
            for name, value in part.items():
                target = self.paths if name.startswith("/") else self.components["schemas"]
                if name in target:
                    raise SystemExit(f"{path}: {name} is there already")
                target[name] = copy.deepcopy(value)

    def refusal(self, status, codes, causal, rated):
        """A reference to the response that carries one of these codes."""
        wanted = {
            "description": "Error response with one of these problem codes: "
                           + ", ".join(f"`{code}`" for code in codes) + ".",
            "headers": {"X-Request-Id": ref("headers", "RequestId"), "Shard": ref("headers", "Shard"),
                        "Idempotency-Region": ref("headers", "IdempotencyRegion"),
                        **({"Causal-Token": ref("headers", "CausalToken"), **TIMING} if causal else {}),
                        **({"Home": ref("headers", "Home")} if causal else {}),
                        **(RATE if rated else {}),
                        **{name: ref("headers", header) for name, header in HEADERS.get(status, {}).items()}},
            # One type for all refusals: what an `allOf` would add here, generators of clients leave out or trip over.
            "content": {"application/problem+json": {"schema": {"$ref": PROBLEM}}},
            "x-problem-codes": codes,
        }
        number = 0
        while True:
            name = f"Refused{status}" + (f".{number}" if number else "")
            if self.components["responses"].setdefault(name, wanted) == wanted:
                return ref("responses", name)
            number += 1

    def refusals(self, operation, where):
        found = list(ALWAYS)
        found += WITH_BODY if "requestBody" in operation else []
        found += [("length_required", 411)] if operation.get("requestBody", {}).get("required") else []
        found += WITH_TOKEN if "x-scope" in operation else []
        found += [("starting", 503)] if routes.needs_current_state(operation) else []
        found += [("wrong_region", 421)] if routes.takes_key(operation) else []
        is_erasure = operation["operationId"] in ("eraseState", "getErasure")
        found += [("erased", 410)] if operation["x-aggregates"] == "aggregate" and not is_erasure else []
        for code in operation.pop("x-problems", []):
            if code not in self.codes:
                raise SystemExit(f"{where}: {code} is not in codes.yaml")
            found.append((code, self.codes[code][0][-1]))
        statuses = {}
        for code, status in found:
            statuses.setdefault(status, set()).add(code)
        causal = "x-scope" in operation
        return {str(status): self.refusal(status, sorted(codes), causal and status != 401, causal)
                for status, codes in sorted(statuses.items())}

    def finish_operation(self, operation, where):
        """What all operations have in common."""
        scope = operation.pop("x-scope", None)
        patterns = operation.get("x-aggregates")
        if patterns not in PATTERNS or (patterns == "public") != (scope is None):
            raise SystemExit(f"{where}: x-aggregates must be one of {', '.join(PATTERNS)}, and public exactly if there "
                             "is no x-scope")
        shared = operation.pop("x-shared", False)
        refusals = self.refusals({**operation, **({"x-scope": scope} if scope else {})}, where)
        operation.pop("x-problems", None)
        for response in operation["responses"].values():
            response.setdefault("headers", {})["Shard"] = ref("headers", "Shard")
            if not shared:
                response["headers"]["X-Request-Id"] = ref("headers", "RequestId")
                response["headers"]["Idempotency-Region"] = ref("headers", "IdempotencyRegion")
            if scope:
                response["headers"].update({"Causal-Token": ref("headers", "CausalToken"), **TIMING, **RATE})
        for status, response in refusals.items():
            if status not in operation["responses"]:
                operation["responses"][status] = response
        causal = [ref("parameters", "CausalToken"), ref("parameters", "CausalWait")] if scope else []
        audited = [ref("parameters", "AuditReason")] if scope else []
        logged = [ref("parameters", "RequestId"), ref("parameters", "Traceparent")]
        operation["parameters"] = operation.get("parameters", []) + causal + logged + audited
        operation["parameters"] += [ref("parameters", "IdempotencyRegion")] if routes.takes_key(operation) else []
        operation["parameters"] += [ref("parameters", "ShardHeader"), ref("parameters", "Shard")]
        if not any(each.get("name") == "Prefer" or each == ref("parameters", "Prefer")
                   for each in operation["parameters"]):  # last, as positional arguments must be
            operation["parameters"].append(ref("parameters", "Prefer"))
        operation["security"] = [{"bearer": []}] if scope else []
        if scope:
            operation["x-scope"] = scope
            needs = f"Requires a token with the `{scope}` scope. {PATTERNS[patterns]}".strip()
            if "x-players" in operation:
                operation["x-players"] = [*operation["x-players"], "shard"]
                if "actions" not in operation["tags"]:  # an action has its own rule for players
                    needs += " A player token can also call it, as far as the `access` rules of the schemas allow."
            if scope == "any":
                needs = "Accepts any valid token, including a player token."
            operation["description"] = (operation.get("description", "").rstrip() + "\n\n" + needs).strip()

    def head_of(self, get):
        """HEAD is GET without the body."""
        head = copy.deepcopy(get)
        head["operationId"] += "Head"
        head["summary"] += " (headers only)"
        for status, response in head["responses"].items():
            if "$ref" in response:
                response = copy.deepcopy(self.components["responses"][response["$ref"].rsplit("/", 1)[1]])
                head["responses"][status] = response
            response.pop("content", None)
        return head

    def assemble(self):
        for path, item in self.paths.items():
            for method in METHODS:
                if method in item:
                    self.finish_operation(item[method], f"{method} {path}")
            if "get" in item:
                item["head"] = self.head_of(item["get"])
        listing = "".join(f"| `{code}` | {', '.join(map(str, statuses))} | {advice} |\n"
                          for code, (statuses, advice) in self.codes.items())
        document = copy.deepcopy(self.document)
        document["info"]["description"] += "\n| Code | Status | Recommended action |\n|---|---|---|\n" + listing
        self.components["schemas"]["ProblemCode"] = {
            "type": "string",
            "description": "A stable identifier of the error. The introduction lists the recommended action for each.",
            "enum": list(self.codes)}
        document["paths"] = {path: self.paths[path] for path in sorted(self.paths)}
        for kind, members in self.components.items():
            document["components"].setdefault(kind, {}).update({name: members[name] for name in sorted(members)})
        document["x-problem-codes"] = {code: statuses for code, (statuses, _) in self.codes.items()}
        return document


def torn(value):
    """Half a sentence that YAML took for a name: a text with commas stands in braces without quotes."""
    if isinstance(value, dict):
        found = (name if member is None and " " in str(name) else torn(member) for name, member in value.items())
        return next(filter(None, found), None)
    return next(filter(None, map(torn, value)), None) if isinstance(value, list) else None


def without_forms(value):
    """The document as it is served: `x-form` is for routes.py alone."""
    if isinstance(value, dict):
        return {name: without_forms(member) for name, member in value.items() if name != "x-form"}
    return [without_forms(item) for item in value] if isinstance(value, list) else value


def serialize(document):
    return json.dumps(without_forms(document), separators=(",", ":"), ensure_ascii=False)


def define_in_c(name, document):
    data = serialize(document).encode()
    digest = hashlib.blake2b(data, digest_size=16).hexdigest()
    rows = [", ".join(str(byte) for byte in data[at:at + 32]) + "," for at in range(0, len(data), 32)]
    return (f"\nstatic const unsigned char {name}[] = {{\n" + "\n".join(rows) + "\n};\n"
            f"const struct gs_openapi gs_openapi_{name} = {{{name}, sizeof {name}, \"\\\"{digest}\\\"\"}};\n")


def main():
    out_json, out_c, out_handlers, out_routes, *parts = map(pathlib.Path, sys.argv[1:])
    assembler = Assembler()
    for part in parts:
        assembler.add_part(part)
    document = assembler.assemble()
    out_handlers.write_text(routes.write_header(document), encoding="utf-8")
    out_routes.write_text(routes.write_source(document), encoding="utf-8")
    out_json.write_text(serialize(document), encoding="utf-8")
    out_c.write_text("/* Made by assemble.py. */\n#include \"node/service/admin/openapi.h\"\n"
                     + define_in_c("full", document) + define_in_c("game_servers", game_servers.derive(document)),
                     encoding="ascii")


if __name__ == "__main__":
    main()
