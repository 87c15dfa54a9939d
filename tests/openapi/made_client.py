"""A client made of the API's document and nothing else: each operationId is a function, whose arguments are the
operation's parameters and members of its body. Arguments and answers are held against the document."""
import http.client
import json
import re
import urllib.parse

from support.contract import Contract


class Refused(Exception):
    """The answer was a problem document."""

    def __init__(self, problem):
        super().__init__(f"{problem['code']}: {problem['detail']}")
        self.problem = problem


class Answer:
    def __init__(self, response):
        self.status, self.body = response.status, response.read()
        self.headers = {name.lower(): value for name, value in response.getheaders()}


def argument(name):
    """What a parameter is called in Python: Idempotency-Key is idempotency_key, atVersion at_version."""
    return re.sub("(?<=[a-z])(?=[A-Z])", "_", name).replace("-", "_").lower()


class Client:
    """client.getState(type="player", id="ada"); the answer's JSON, or None where it has no body."""

    def __init__(self, host, port, token):
        self.connection = http.client.HTTPConnection(host, port, timeout=30)
        self.token, self.headers = token, {}
        self.connection.request("GET", "/openapi.json")
        self.contract = Contract(json.load(self.connection.getresponse()))
        self.operations = {operation.id: operation for operation in self.contract.operations}

    def __getattr__(self, operation_id):
        operation = self.operations[operation_id]
        return lambda body=None, **arguments: self.call(operation, body, arguments)

    def call(self, operation, body, arguments):
        path, query, headers = operation.path, [], {}
        for parameter in operation.parameters:
            value = arguments.pop(argument(parameter["name"]), None)
            if value is None:
                assert not parameter.get("required"), f"{operation.id} needs {parameter['name']}"
                continue
            self.contract.schema.check(parameter["schema"], value, parameter["name"])
            if parameter["in"] == "path":
                path = path.replace("{" + parameter["name"] + "}", urllib.parse.quote(value, safe=""))
            elif parameter["in"] == "query":
                query.append((parameter["name"], value))
            else:
                headers[parameter["name"]] = str(value)
        assert not arguments, f"{operation.id} has no {', '.join(arguments)}"
        if operation.raw["security"]:
            headers["Authorization"] = "Bearer " + self.token
        if body is not None:
            self.contract.schema.check(operation.body["schema"], body, operation.id)
            headers["Content-Type"] = "application/json"
            body = json.dumps(body)
        return self.send(operation, path + ("?" + urllib.parse.urlencode(query) if query else ""), body, headers)

    def send(self, operation, target, body, headers):
        method = operation.method.upper()
        self.connection.request(method, target, body, headers)
        answer = Answer(self.connection.getresponse())
        self.contract.check(method, target, answer)
        self.headers = answer.headers
        value = json.loads(answer.body) if answer.body else None
        if answer.headers.get("content-type") == "application/problem+json":
            raise Refused(value)
        return value
