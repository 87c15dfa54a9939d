#!/usr/bin/env python3
"""Generates the client's types and its table of operations from the OpenAPI document.

usage: generate.py OPENAPI.json [FOLDER]

Writes schemas.ts and operations.ts into FOLDER (default: src/generated).
"""
from __future__ import annotations

import json
import pathlib
import re
import sys
import textwrap
from typing import Any, Iterator

Json = dict[str, Any]
NOTICE = "// Generated from the OpenAPI document by generate.py. Do not edit.\n"
# CallOptions in src/calls.ts declares these headers for all operations. The client sets Causal-Token itself.
COMMON_HEADERS = ("Causal-Token", "Causal-Wait", "X-Request-Id", "Audit-Reason", "traceparent", "Shard", "shard")
COMMA_SEPARATED = ("fields", "members")


def wrap(text: str, indent: int = 0) -> str:
    """Breaks lines only between members and alternatives."""
    glued = re.sub(r'"[^"]*"|[:|&] ', lambda match: match[0].replace(" ", "\0"), text)
    return textwrap.fill(glued, 120, initial_indent=" " * indent, subsequent_indent=" " * (indent + 4),
                         break_long_words=False, break_on_hyphens=False).replace("\0", " ") + "\n"


def member(name: str, required: bool, kind: str) -> str:
    return f"{name if name.isidentifier() else json.dumps(name)}{'' if required else '?'}: {kind}"


def object_type(schema: Json, prefix: str) -> str:
    members = [member(name, name in schema.get("required", ()), type_of(value, prefix, name))
               for name, value in schema.get("properties", {}).items()]
    others = schema.get("additionalProperties", not members)
    if others:
        members.append(f"[key: string]: {type_of(others, prefix) if others is not True else 'unknown'}")
    return "{ " + "; ".join(members) + " }" if members else "Record<string, never>"


def type_of(schema: Json, prefix: str, name: str = "") -> str:
    """`prefix` qualifies references, and `name` is the member or schema that has this type."""
    kind = schema.get("type")
    if "$ref" in schema:
        text = prefix + str(schema["$ref"]).rsplit("/", 1)[-1]
    elif "oneOf" in schema:
        text = " | ".join(type_of(part, prefix) for part in schema["oneOf"])
    elif "allOf" in schema:
        text = " & ".join(type_of(part, prefix) for part in schema["allOf"])
    elif "enum" in schema:
        text = " | ".join(json.dumps(value) for value in schema["enum"])
    elif kind == "array":
        item = type_of(schema["items"], prefix)
        text = f"{item}[]" if re.fullmatch(r"[\w.]+", item) else f"Array<{item}>"
    elif kind == "object":
        text = object_type(schema, prefix)
    elif kind in ("integer", "number"):
        wide = name in ("min", "max") or (schema.get("format") == "int64" and name != "Count")
        text = "Int" if wide else "number"
    else:
        text = kind or "unknown"
    return text + (" | null" if schema.get("nullable") else "")


def resolve(document: Json, value: Json) -> Json:
    if "$ref" not in value:
        return value
    *_, section, name = value["$ref"].split("/")
    return resolve(document, document["components"][section][name])


def write_schemas(document: Json) -> Iterator[str]:
    yield NOTICE + 'import type { Int, Op as Operation } from "../api.js";\n\nexport type Op = Operation<Int>;\n'
    for name, schema in sorted(document["components"]["schemas"].items()):
        if not re.fullmatch(r"Op([A-Z]\w*)?", name):
            yield wrap(f"export type {name} = {type_of(schema, '', name)};")


def argument(parameter: Json) -> str:
    name, kind = parameter["name"], type_of(parameter["schema"], "Api.")
    if parameter["in"] == "header":
        name = name[0].lower() + name[1:].replace("-", "")
    if name in COMMA_SEPARATED or kind == "string[]":
        kind = "string | string[]"
    if name == "idempotencyKey":
        kind += " | null"
    required = parameter.get("required", False)
    return member(name, required, kind if required else kind + " | undefined")


def result_type(document: Json, operation: Json) -> str:
    kinds = []
    for status, response in sorted(operation["responses"].items()):
        if status < "400":
            content = resolve(document, response).get("content", {})
            body = content.get("application/json", {})
            kinds += [type_of(body[key], "Api.") for key in ("schema", "x-counted") if key in body]
            kinds += [] if body else ["string" if content else "undefined"]
    return " | ".join(dict.fromkeys(kinds))


def write_operations(document: Json) -> Iterator[str]:
    """Omits HEAD operations, which the client derives from the GET operations."""
    types, routes = [], []
    for path, item in sorted(document["paths"].items()):
        for method, operation in sorted(item.items()):
            if method in ("head", "parameters"):
                continue
            listed = [resolve(document, each) for each in item.get("parameters", []) + operation.get("parameters", [])]
            parameters = [each for each in listed if each["name"] not in COMMON_HEADERS]
            members = [argument(each) for each in parameters]
            body = resolve(document, operation.get("requestBody", {}))
            if body:
                kind = type_of(body["content"]["application/json"]["schema"], "Api.")
                members.append(member("body", body.get("required", False), "object" if kind == "Api.Free" else kind))
            arguments = "{ " + "; ".join(members) + " }" if members else "object"
            name, result = operation["operationId"], result_type(document, operation)
            types.append(f"    /** {operation['summary']}: `{method.upper()} {path}`. */\n")
            types.append(wrap(f"{name}: {{ arguments: {arguments}; result: {result} }};", 4))
            names = [[each["name"] for each in parameters if each["in"] == place] for place in ("query", "header")]
            routes.append(wrap(f"{name}: {json.dumps([method.upper(), path, *names, bool(body)])},", 4))
    yield NOTICE + 'import type { Int } from "../api.js";\nimport type * as Api from "./schemas.js";\n\n'
    yield "export interface Operations {\n" + "".join(types) + "}\n\n"
    yield "/** The method, the path, the query parameters, the headers, and whether the request has a body. */\n"
    yield "export const ROUTES = {\n" + "".join(routes) + "} as const;\n"


def main() -> None:
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    document = json.loads(pathlib.Path(sys.argv[1]).read_text(encoding="utf-8"))
    folder = pathlib.Path(sys.argv[2]) if len(sys.argv) > 2 else pathlib.Path(__file__).parent / "src" / "generated"
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "schemas.ts").write_text("".join(write_schemas(document)), encoding="utf-8")
    (folder / "operations.ts").write_text("".join(write_operations(document)), encoding="utf-8")


if __name__ == "__main__":
    main()
