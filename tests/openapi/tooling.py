"""The document is lint-clean, and a typed client generated from it compiles and works.
usage: tooling.py SERVER OPENAPI.json FOLDER

Installs the tools that package-lock.json names into FOLDER (once: until the lock changes)."""
import os, sys

HERE = os.path.dirname(os.path.abspath(__file__))
from support.http_client import SECRET, Server, token
from support import npm

SERVER, DOCUMENT, FOLDER = map(os.path.abspath, sys.argv[1:4])
TSC = ["--strict", "--exactOptionalPropertyTypes", "--noUncheckedIndexedAccess", "--target", "es2022", "--module",
       "nodenext", "--moduleResolution", "nodenext", "--skipLibCheck", "--types", "node", "smoke.ts"]


def run(*command):
    npm.run(FOLDER, *command)


def tool(name):
    return os.path.join(FOLDER, "node_modules", ".bin", name)


def main():
    os.environ.update({"REDOCLY_TELEMETRY": "off", "CI": "true"})
    npm.install(HERE, FOLDER, "redocly.yaml", "smoke.ts")
    run(tool("redocly"), "lint", "--config", "redocly.yaml", DOCUMENT)
    run(tool("openapi-typescript"), DOCUMENT, "-o", os.path.join(FOLDER, "api.ts"))
    run(tool("tsc"), *TSC)
    with Server(SERVER, "secret=" + SECRET) as server:
        run("node", "smoke.js", f"http://127.0.0.1:{server.port}", token())
    print("lint clean; the typed client works")


if __name__ == "__main__":
    main()
