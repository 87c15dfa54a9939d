"""From the API's document to what the program needs of it: the table of routes, and the prototypes of their handlers.
assemble.py calls it, with a document whose `x-form` members are still there.

A route's handler is named after its operationId: `getSync` is answered by gs_handle_get_sync."""
import re
from typing import Any, NamedTuple

METHODS = ("get", "post", "put", "patch", "delete")  # HEAD comes with GET
# Statuses of answers to what no operation gets: no such path, no such method, OPTIONS; faults that nobody has foreseen.
OUTSIDE = {"204", "404", "405", "500", "501"}
INTEGER_MAX = 10 ** 18 - 1  # what a parameter's 18 digits hold
FORMS = {"score": "GS_QUERY_SCORE", "time": "GS_QUERY_TIME", "version-or-time": "GS_QUERY_VERSION_OR_TIME"}
LANES = ("loop", "monitoring", "worker", "worker-without-query")
# What is said of a parameter beside its form; anything else would be a promise that nobody checks.
WORDS = {"type", "format", "description", "example", "default"}
# The types that a parameter may have, each with the constraints that the node checks for it.
CHECKED: dict[str, set[str]] = {"boolean": set(), "integer": {"minimum", "maximum"}, "string": {"enum", "pattern"}}


class Route(NamedTuple):
    path: str
    method: str
    operation: dict[str, Any]
    parameters: list[dict[str, Any]]  # of the query, with their schemas

    @property
    def handler(self) -> str:
        name: str = self.operation["operationId"]
        return "gs_handle_" + re.sub("([A-Z])", r"_\1", name).lower()

    @property
    def pattern(self) -> str:
        return re.sub(r"\{\w+\}", "{}", self.path)


def resolve(document: dict[str, Any], value: dict[str, Any]) -> dict[str, Any]:
    """What a reference stands for."""
    while "$ref" in value:
        _, _, kind, name = value["$ref"].split("/")
        value = document["components"][kind][name]
    return value


def find_routes(document: dict[str, Any]) -> list[Route]:
    """All of them, literal segments before those that stand for anything: the first that fits is the right one."""
    found = []
    for path, item in document["paths"].items():
        for method in METHODS:
            if method in item:
                every = [resolve(document, one) for one in item.get("parameters", []) + item[method]["parameters"]]
                query = [{**one, "schema": resolve(document, one["schema"])} for one in every if one["in"] == "query"]
                found.append(Route(path, method, item[method], query))
    return sorted(found, key=lambda route: (["~" if part == "{}" else part for part in route.pattern.split("/")],
                                            METHODS.index(route.method)))


def text(value: str) -> str:
    """A literal of C."""
    return '"' + value.replace("\\", "\\\\").replace('"', '\\"').replace("\n", " ") + '"'


def describe_pattern(pattern: str, description: str) -> str:
    """Completes the error message "must be": with the rule for names, or with the description's first sentence."""
    if name := re.fullmatch(r"\^\[A-Za-z0-9_\.:-\]\{1,(\d+)\}\$", pattern):
        return f"1 to {name[1]} letters, digits or characters of _.:-"
    return description[0].lower() + re.split("[.;](?: |$)", description[1:])[0].strip().replace("`", "")


def write_parameter(document: dict[str, Any], parameter: dict[str, Any], where: str, patterns: list[str],
                    for_players: list[str]) -> str:
    """One line of the program's table: how the parameter is checked."""
    schema, members = parameter["schema"], [f".name = {text(parameter['name'])}"]
    if schema.get("type") == "array":
        schema = resolve(document, schema["items"])
        members.append(".repeatable = true")
    if parameter.get("required"):
        members.append(".required = true")
    if parameter["name"] in for_players:
        members.append(".for_players = true")
    if schema.get("type") not in CHECKED:
        raise SystemExit(f"{where}: nothing checks the type of the parameter {parameter['name']}")
    unknown = set(schema) - WORDS - CHECKED[schema["type"]]
    if unknown:
        raise SystemExit(f"{where}: nothing checks {', '.join(sorted(unknown))} of the parameter {parameter['name']}")
    if "x-form" in parameter:
        members.append(f".form = {FORMS[parameter['x-form']]}")
    elif schema.get("type") == "integer":
        members += [".form = GS_QUERY_INTEGER", f".min = {schema.get('minimum', 0)}",
                    f".max = {schema.get('maximum', INTEGER_MAX)}", f".absent = {schema.get('default', 0)}"]
    elif schema["type"] == "boolean":
        members += [".form = GS_QUERY_WORD", '.wanted = "true false"']
    elif "enum" in schema:
        members += [".form = GS_QUERY_WORD", f".wanted = {text(' '.join(schema['enum']))}"]
    elif "pattern" in schema:
        if "\\" in schema["pattern"]:
            raise SystemExit(f"{where}: the pattern of {parameter['name']} must do without backslashes")
        if schema["pattern"] not in patterns:
            patterns.append(schema["pattern"])
        members += [".form = GS_QUERY_PATTERN", f".pattern = {patterns.index(schema['pattern'])}",
                    f".wanted = {text(describe_pattern(schema['pattern'], parameter['description']))}"]
    return "{" + ", ".join(members) + "}"


def has_member(document: dict[str, Any], schema: dict[str, Any], steps: list[str]) -> bool:
    """Whether the steps of an `x-filter` path lead to a value in the schema."""
    schema = resolve(document, schema)
    if not steps:
        return True
    inner = schema.get("items") if steps[0] == "*" else schema.get("properties", {}).get(steps[0])
    return inner is not None and has_member(document, inner, steps[1:])


def check_patterns(document: dict[str, Any], route: Route) -> None:
    """Stops the build if the service could not enforce `x-aggregates` and `x-filter` as they are declared."""
    where, policy = f"{route.method} {route.path}", route.operation["x-aggregates"]
    named = {"aggregate": ["{type}", "{id}"], "type": ["{type}"]}.get(policy, [])
    in_path = [part for part in route.path.split("/") if part in ("{type}", "{id}")]
    if policy != "public" and (in_path != named or route.path.split("/")[2:2 + len(named)] != named):
        raise SystemExit(f"{where}: x-aggregates: {policy} does not fit the path")
    for path in route.operation.get("x-filter", []):
        response = route.operation["responses"][min(route.operation["responses"])]
        if policy not in ("named", "filtered") or not has_member(
                document, response["content"]["application/json"]["schema"], path.split("/")[1:]):
            raise SystemExit(f"{where}: x-filter needs the policy named or filtered, and {path} in the response")


def needs_current_state(operation: dict[str, Any]) -> bool:
    """Whether a node that is catching up after a start rejects the operation."""
    return bool(operation.get("x-current-state", operation.get("x-scope", "").startswith(("state:", "events:"))))


def takes_key(operation: dict[str, Any]) -> bool:
    return {"$ref": "#/components/parameters/IdempotencyKey"} in operation.get("parameters", [])


def write_row(route: Route, parameters: str) -> str:
    filters = "".join(text(path) + ", " for path in route.operation.get("x-filter", []))
    methods = "GS_METHOD_GET | GS_METHOD_HEAD" if route.method == "get" else "GS_METHOD_" + route.method.upper()
    scope = route.operation.get("x-scope")
    # DELETE may come with an empty body: that it takes none is the framing's to say.
    body = "requestBody" in route.operation or route.method == "delete"
    optional = "requestBody" in route.operation and not route.operation["requestBody"].get("required", False)
    return (f"    {{.methods = {methods}, .path = {text(route.pattern)},\n"
            f"     .scopes = {'GS_SCOPE_' + scope.upper().replace(':', '_') if scope else '0'},"
            f" .takes_body = {str(body).lower()}, .may_lack_it = {str(optional).lower()},\n"
            f"     .for_players = {str('x-players' in route.operation).lower()},\n"
            f"     .needs_current_state = {str(needs_current_state(route.operation)).lower()},\n"
            f"     .takes_key = {str(takes_key(route.operation)).lower()},\n"
            f"     .patterns = GS_PATTERNS_{route.operation['x-aggregates'].upper()},"
            f" .filters = {'(const char *const[]){' + filters + 'NULL}' if filters else 'NULL'},\n"
            f"     .parameters = {parameters}, .parameter_count = {len(route.parameters)},\n"
            f"     .handle = {route.handler}}},\n")


def lane_of(route: Route) -> str:
    """The operation's `x-lane`. Stops the build if a worker would have to serve a stream."""
    lane: str = route.operation.get("x-lane", "loop")
    if lane not in LANES:
        raise SystemExit(f"{route.method} {route.path}: x-lane must be one of {', '.join(LANES)}")
    responses = route.operation["responses"].values()
    if lane == "worker" and any("text/event-stream" in response.get("content", {}) for response in responses):
        raise SystemExit(f"{route.method} {route.path}: an operation that streams cannot have x-lane: worker")
    return lane


def write_lanes(document: dict[str, Any]) -> str:
    """The table that route_lanes.h declares."""
    groups: dict[str, list[Route]] = {}
    for route in find_routes(document):
        groups.setdefault(route.pattern.split("/")[1], []).append(route)
    rows = []
    for segment, routes in groups.items():
        if {lane_of(route) for route in routes} != {"loop"}:
            rows.append(f"    {{{text(segment)}, (const struct gs_lane_route[]){{\n")
            rows += [f"        {{{text(route.method.upper())}, {text(route.pattern[1 + len(segment):])}, "
                     f"GS_ROUTE_LANE_{lane_of(route).upper().replace('-', '_')}}},\n" for route in routes]
            rows.append("        {0}}},\n")
    return "const struct gs_lane_group gs_lane_groups[] = {\n" + "".join(rows) + "    {0}};\n\n"


def find_codes(document: dict[str, Any]) -> list[str]:
    """Every status that an answer may have."""
    operations = [item[method] for item in document["paths"].values() for method in METHODS if method in item]
    return sorted({status for operation in operations for status in operation["responses"]} | OUTSIDE)


def write_source(document: dict[str, Any]) -> str:
    """The program's table of routes."""
    rows, tables = [], []
    patterns: list[str] = []
    for route in find_routes(document):
        check_patterns(document, route)
        for_players = route.operation.get("x-players", [])
        if set(for_players) - {one["name"] for one in route.parameters}:
            raise SystemExit(f"{route.method} {route.path}: x-players lists a parameter that the operation lacks")
        name = "NULL"
        if route.parameters:
            name = route.handler + "_query"
            where = f"{route.method} {route.path}"
            lines = [write_parameter(document, one, where, patterns, for_players) for one in route.parameters]
            tables.append(f"static const struct gs_query_parameter {name}[] = {{\n    "
                          + ",\n    ".join(lines) + "};\n")
        rows.append(write_row(route, name))
    return ("/* Made by node/service/openapi/routes.py from the API's document. */\n"
            '#include "node/service/handlers.h"\n#include "node/service/route.h"\n'
            '#include "node/service/route_lanes.h"\n\n#include <assert.h>\n\n' + write_lanes(document)
            + "\n".join(tables) + "\nconst struct gs_route gs_routes[] = {\n" + "".join(rows) + "};\n\n"
            "const size_t gs_route_count = sizeof gs_routes / sizeof gs_routes[0];\n"
            "static_assert(sizeof gs_routes / sizeof gs_routes[0] <= GS_METRIC_ROUTES,\n"
            "              \"each route has its metrics\");\n\n"
            "const uint16_t gs_status_codes[] = {" + ", ".join(find_codes(document)) + "};\n"
            "const size_t gs_status_code_count = sizeof gs_status_codes / sizeof gs_status_codes[0];\n"
            "static_assert(sizeof gs_status_codes / sizeof gs_status_codes[0] <= GS_METRIC_CODES,\n"
            "              \"and each status\");\n\n"
            "const char *const gs_route_patterns[] = {" + ", ".join(map(text, patterns)) + ", NULL};\n")


def write_header(document: dict[str, Any]) -> str:
    """The prototypes of the handlers."""
    lines = [f"/* {route.method.upper()} {route.path}: {route.operation['summary']} */\n"
             f"int {route.handler}(struct gs_request *request, struct gs_response *response,\n"
             f"{' ' * (5 + len(route.handler))}struct gs_fault *fault);\n" for route in find_routes(document)]
    return ("/* The handlers of all routes; their contract is gs_step_fn (node/service/route.h).\n"
            " * Made by node/service/openapi/routes.py from the API's document. */\n"
            "#ifndef GS_NODE_SERVICE_HANDLERS_H\n#define GS_NODE_SERVICE_HANDLERS_H\n\n"
            '#include "node/service/context.h"\n\n' + "\n".join(lines) + "\n#endif\n")
