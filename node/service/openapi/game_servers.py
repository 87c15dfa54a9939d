"""Derives the small OpenAPI document for game servers from the full one.

The result suits generators of clients. Each route has one schema for its body, one for success and one for errors.
Each kind of `Op` has its own schema. A response schema is open: it accepts the members and values of later releases."""
import re
from typing import Any

Json = dict[str, Any]

OPERATIONS = {"callAction", "createState", "deleteState", "getEntries", "getHistory", "getMe", "getState", "listStates",
              "patchState", "postEvents", "putState", "readStates"}
# These serve proxies, browsers and the commands of operators, or select a response of another shape.
OMITTED_PARAMETERS = {"IfMatchRead", "IfNoneMatchRead", "ReplayOnly", "Shard", "Traceparent", "count", "each", "moment",
                      "run", "skipRules", "usedNames"}
OMITTED_OPS = {"draw", "takeover"}  # Only nodes write them.
RESPONSE_HEADERS = ("Causal-Token", "ETag", "Idempotency-Region")
RESPONSE_KEYWORDS = ("type", "nullable", "description", "required")
REQUEST_KEYWORDS = (*RESPONSE_KEYWORDS, "enum", "minimum", "maximum")
INTRODUCTION = ("The routes that a game server needs. `/openapi.json` describes all routes, limits and problem codes. "
                "Ignore unknown members of a response. Send each write with `Idempotency-Key` and "
                "`Idempotency-Region`, and repeat it unchanged until its outcome is known.")


def refer(kind: str, name: str) -> Json:
    return {"$ref": f"#/components/{kind}/{name}"}


def name_of(value: Json) -> str:
    return str(value.get("$ref", "")).rpartition("/")[2]


def brief(value: Json, keywords: tuple[str, ...]) -> Json:
    """Copies these members, with only the first paragraph of the description."""
    kept = {name: value[name] for name in keywords if name in value}
    if "description" in kept:
        kept["description"] = " ".join(kept["description"].partition("\n\n")[0].split())
    return kept


class Deriver:
    def __init__(self, full: Json) -> None:
        self.full = full
        self.components: Json = {"schemas": {}, "parameters": {}, "headers": {}}
        self.is_response: dict[str, bool] = {}

    def resolve(self, kind: str, value: Json) -> Json:
        return dict(self.full["components"][kind][name_of(value)] if "$ref" in value else value)

    def merge(self, alternatives: list[Json]) -> Json:
        """One object with the members of all alternatives, which requires those that all of them require."""
        objects = [self.resolve("schemas", each) for each in alternatives]
        members: Json = {}
        for each in objects:
            members.update({name: member for name, member in each["properties"].items() if name not in members})
        return {"type": "object", "properties": members,
                "required": [name for name in members if all(name in each.get("required", ()) for each in objects)]}

    def union_of_ops(self, union: Json) -> Json:
        mapping = {}
        for op, target in union["discriminator"]["mapping"].items():
            if op not in OMITTED_OPS:
                schema = self.resolve("schemas", {"$ref": target})
                members = {name: member for name, member in schema["properties"].items()
                           if not re.match("(Only in|In) the history", member.get("description", ""))}
                schema["properties"] = {**members, "op": {"type": "string", "enum": [op]}}
                mapping[op] = self.define("Op" + op.capitalize(), schema, False)["$ref"]
        return {**brief(union, ("description",)), "oneOf": [{"$ref": target} for target in mapping.values()],
                "discriminator": {"propertyName": "op", "mapping": mapping}}

    def define(self, name: str, schema: Json, is_response: bool) -> Json:
        if self.is_response.setdefault(name, is_response) != is_response:
            raise SystemExit(f"game_servers.py: requests and responses cannot share the schema {name}")
        if name not in self.components["schemas"]:
            self.components["schemas"][name] = self.schema(schema, is_response)
        return refer("schemas", name)

    def schema(self, value: Json, is_response: bool) -> Json:
        """Only objects with known members keep their names, because generators make a class of each named schema."""
        keywords = RESPONSE_KEYWORDS if is_response else REQUEST_KEYWORDS
        if "allOf" in value:
            only, = value["allOf"]
            inner = self.schema(only, is_response)
            if "$ref" not in inner:
                return {**inner, **brief(value, keywords)}
            return {**brief(value, keywords), "allOf": [inner]} if value.get("nullable") else inner
        if name_of(value) == "Op" and is_response:  # A later release can add operations.
            return {"type": "object", "additionalProperties": True}
        if "$ref" in value:
            target = self.resolve("schemas", value)
            if "properties" in target or "oneOf" in target:
                return self.define(name_of(value), target, is_response)
            target.pop("description", None)  # It would be repeated in each use.
            return self.schema(target, is_response)
        if "discriminator" in value:
            return self.union_of_ops(value)
        if "oneOf" in value:
            return {**brief(value, keywords), **self.schema(self.merge(value["oneOf"]), is_response)}
        result = brief(value, keywords)
        if not result.get("required"):
            result.pop("required", None)
        if value.get("format") == "int64":
            result["format"] = "int64"
        if "properties" in value:
            omitted = {"usedNames", "hidden", "erased"} if "hidden" in value["properties"] else {"usedNames"}
            result["properties"] = {name: self.schema(member, is_response)
                                    for name, member in value["properties"].items() if name not in omitted}
        if "items" in value:
            result["items"] = self.schema(value["items"], is_response)
        if others := value.get("additionalProperties"):
            result["additionalProperties"] = others is True or self.schema(others, is_response)
        return result

    def parameter(self, kind: str, value: Json) -> Json:
        """Also for a response header. It has no default, which some clients would send with every request."""
        target = self.resolve(kind, value)
        result = {**brief(target, ("name", "in", "required", "description", "style", "explode")),
                  "schema": self.schema(target["schema"], kind == "headers")}
        if "$ref" not in value:
            return result
        self.components[kind][name_of(value)] = result
        return value

    def response(self, response: Json, body: Json) -> Json:
        headers = {name: self.parameter("headers", header) for name, header in response["headers"].items()
                   if name in RESPONSE_HEADERS}
        content = {"content": {"application/json": {"schema": body}}} if "content" in response else {}
        return {**brief(response, ("description",)), "headers": headers, **content}

    def operation(self, operation: Json, shared_parameters: list[Json]) -> Json:
        result = brief(operation, ("operationId", "summary", "description"))
        result["parameters"] = [self.parameter("parameters", each)
                                for each in shared_parameters + operation["parameters"]
                                if (name_of(each) or each["name"]) not in OMITTED_PARAMETERS]
        if "requestBody" in operation:
            body = self.schema(operation["requestBody"]["content"]["application/json"]["schema"], False)
            result["requestBody"] = {**brief(operation["requestBody"], ("required",)),
                                     "content": {"application/json": {"schema": body}}}
        successes = {status: each for status, each in operation["responses"].items() if status.startswith("2")}
        # The first status with a body lists all alternatives.
        bodies = [each["content"]["application/json"]["schema"] for each in successes.values() if "content" in each]
        body = self.schema(bodies[0], True) if bodies else {}
        result["responses"] = {status: self.response(each, body) for status, each in successes.items()}
        result["responses"]["default"] = {"description": "An error, which `code` identifies.", "content": {
            "application/problem+json": {"schema": self.schema(refer("schemas", "Problem"), True)}}}
        return result


def derive(full: Json) -> Json:
    deriver = Deriver(full)
    paths: Json = {}
    for path, item in full["paths"].items():
        for method, operation in item.items():
            if method != "parameters" and operation["operationId"] in OPERATIONS:
                paths.setdefault(path, {})[method] = deriver.operation(operation, item.get("parameters", []))
    if missing := OPERATIONS - {operation["operationId"] for item in paths.values() for operation in item.values()}:
        raise SystemExit(f"game_servers.py: the document lacks {', '.join(sorted(missing))}")
    bearer = brief(full["components"]["securitySchemes"]["bearer"], ("type", "scheme", "bearerFormat"))
    return {"openapi": full["openapi"],
            "info": {"title": "Global State", "version": full["info"]["version"], "description": INTRODUCTION},
            "servers": full["servers"], "security": [{"bearer": []}], "paths": paths,
            "components": {**deriver.components, "securitySchemes": {"bearer": bearer}}}
