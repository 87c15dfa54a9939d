"""Makes keys and tokens with the npm package jose."""
from __future__ import annotations

import json
import os
import subprocess
import time
from typing import Any

HERE = os.path.dirname(os.path.abspath(__file__))
from support import npm
from support.key_server import AUDIENCE, ISSUER


class Issuer:
    """`program` is BUILD/node/cli/globalstate; the package is installed in BUILD.
    Tests that can run at the same time give its folder different names."""

    def __init__(self, program: str, name: str = "jose") -> None:
        folder = os.path.normpath(os.path.join(os.path.abspath(program), "../../../tests/provider", name))
        npm.install(HERE, folder, "issuer.js")
        self.pem: dict[str, str] = {}
        self.process = subprocess.Popen(["node", "issuer.js"], cwd=folder, stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, encoding="utf-8")

    def call(self, **command: Any) -> Any:
        assert self.process.stdin is not None and self.process.stdout is not None
        print(json.dumps(command), file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def key(self, kid: str, alg: str, bits: int = 2048) -> Any:
        """Generates a key pair, and returns the public key as a JSON Web Key."""
        result = self.call(generate=kid, alg=alg, bits=bits)
        self.pem[kid] = result["pem"]
        return result["jwk"]

    def tokens(self, kid: str, claims: list[dict[str, Any]], header: dict[str, Any] | None = None) -> list[str]:
        """A token for each set of claims. A claim or header member whose value is None is omitted."""
        usual = {"iss": ISSUER, "aud": AUDIENCE, "sub": "auth0|123", "exp": int(time.time()) + 7200}
        complete = [{name: value for name, value in {**usual, **each}.items() if value is not None} for each in claims]
        return list(self.call(sign=kid, header=header or {}, claims=complete))

    def token(self, kid: str, header: dict[str, Any] | None = None, **claims: Any) -> str:
        return self.tokens(kid, [claims], header)[0]

    def __enter__(self) -> Issuer:
        return self

    def __exit__(self, *_: Any) -> None:
        self.process.communicate()
