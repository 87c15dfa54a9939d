"""Deliberate client defects, which the suite must detect. The proxy applies a defect to the traffic of a correct
library, after recording it. The regions and the application then get what a library with that defect would give them.
"""
import uuid


class NoDefect:
    def __init__(self, cluster):
        self.cluster = cluster

    def edit_request(self, request):
        """May change the request. Returns the node that receives it."""
        return request.proxy.node

    def edit_body(self, body):
        """Returns the JSON value that the client receives."""
        return body

    def edit_subscribe(self, subscribe):
        """May change the content of a `subscribe` message."""


class NewKeyForEachAttempt(NoDefect):
    def edit_request(self, request):
        if request.key:
            request.headers["idempotency-key"] = uuid.uuid4().hex
        return request.proxy.node


class FailoverAfterUncertainAttempt(NoDefect):
    def edit_request(self, request):
        if request.key and any(other.key == request.key and other.response for other in request.proxy.requests):
            request.headers.pop("causal-token", None)
            request.headers.pop("idempotency-region", None)
            return next(node for node in self.cluster if node is not request.proxy.node)
        return request.proxy.node


class UnmarkedRetry(NoDefect):
    def edit_request(self, request):
        request.headers.pop("prefer", None)
        return request.proxy.node


class NoCausalToken(NoDefect):
    def edit_request(self, request):
        request.headers.pop("causal-token", None)
        return request.proxy.node


class ResumeAtPresent(NoDefect):
    def edit_subscribe(self, subscribe):
        if "since" in subscribe:
            subscribe["since"] = "now"


class IntegersAsDoubles(NoDefect):
    def edit_body(self, body):
        if isinstance(body, dict):
            return {name: self.edit_body(value) for name, value in body.items()}
        if isinstance(body, list):
            return [self.edit_body(value) for value in body]
        return int(float(body)) if type(body) is int else body
