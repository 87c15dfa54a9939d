"""The facts of an OpenAPI document: routes, scopes, parameters, members, headers, statuses and problem codes.

References are expanded, so that the facts describe what is sent, however the document is organized."""
import re
from typing import Any, Iterator

METHODS = ("get", "post", "put", "patch", "delete")


class Document:
    def __init__(self, content: Any) -> None:
        self.content = content
        self.used: set[str] = set()

    def resolve(self, value: Any) -> Any:
        while "$ref" in value:
            self.used.add(value["$ref"])
            _, _, kind, name = value["$ref"].split("/")
            value = self.content["components"][kind][name]
        return value

    def required(self, schema: Any) -> set[str]:
        """The members that every alternative of the schema requires."""
        schema = self.resolve(schema)
        names = set(schema.get("required", [])).union(*map(self.required, schema.get("allOf", [])))
        choices = [self.required(choice) for choice in schema.get("oneOf", []) + schema.get("anyOf", [])]
        return names | set.intersection(*choices) if choices else names

    def members(self, at: str, schema: Any, is_input: bool, above: tuple[str, ...] = ()) -> Iterator[str]:
        if schema.get("$ref") in above:
            return
        above += (schema["$ref"],) if "$ref" in schema else ()
        schema = self.resolve(schema)
        parts = schema.get("allOf", []) + schema.get("oneOf", []) + schema.get("anyOf", [])
        if "type" in schema or not parts:
            yield f"{at} is {schema['type']}" if "type" in schema else at
        yield from (f"{at} may be {value}" for value in schema.get("enum", []) if is_input or isinstance(value, str))
        if is_input and "default" in schema:
            yield f"{at} defaults to {schema['default']}"
        if is_input and "properties" in schema:
            yield f"{at} requires [{' '.join(sorted(self.required(schema)))}]"
        for part in parts:
            yield from self.members(at, part, is_input, above)
        for name, member in schema.get("properties", {}).items():
            yield from self.members(f"{at}.{name}", member, is_input, above)
        for inner in (schema.get("items"), schema.get("additionalProperties")):
            if isinstance(inner, dict) and inner:
                yield from self.members(f"{at}.*", inner, is_input, above)

    def body(self, at: str, body: Any, is_input: bool) -> Iterator[str]:
        for media_type, content in body.get("content", {}).items():
            yield f"{at} as {media_type}"
            if "json" in media_type and "schema" in content:
                yield from self.members(f"{at} body", content["schema"], is_input)

    def operation(self, route: str, operation: Any, inherited: list[Any]) -> Iterator[str]:
        yield f"{route} is {operation['operationId']}"
        if "x-scope" in operation:
            yield f"{route} needs {operation['x-scope']}"
        if "x-players" in operation:
            yield f"{route} admits players"
            yield from (f"{route} admits players with {name}" for name in operation["x-players"])
        parameters = [self.resolve(one) for one in inherited + operation.get("parameters", [])]
        yield f"{route} requires [{' '.join(sorted(one['name'] for one in parameters if one.get('required')))}]"
        for one in parameters:
            yield from self.members(f"{route} {one['in']} {one['name']}", one["schema"], True)
        yield from self.body(f"{route} request", self.resolve(operation.get("requestBody", {})), True)
        for status, response in operation["responses"].items():
            response = self.resolve(response)
            at = f"{route} response" if status < "400" else "error"
            yield f"{at} {status}"
            yield from (f"{at} header {name}" for name in response.get("headers", {}))
            yield from self.body(at, response, False)

    def facts(self, every_schema: bool) -> Iterator[str]:
        """Without `every_schema`, only the schemas that no route uses, such as stream messages, are listed by name."""
        for path, item in self.content["paths"].items():
            for method in set(METHODS) & set(item):
                yield from self.operation(f"{method.upper()} {path}", item[method], item.get("parameters", []))
        used = set() if every_schema else set(self.used)
        for name, schema in self.content["components"]["schemas"].items():
            if f"#/components/schemas/{name}" not in used:
                yield from self.members(f"schema {name}", schema, False)
        for code, statuses in re.findall(r"^\| `(\w+)` \| ([\d, ]+) \|", self.content["info"]["description"], re.M):
            yield from (f"code {code} has status {status}" for status in statuses.split(", "))
