"""Ranks tests and mutants by how closely they concern the changed files. A module is a folder of sources."""
import functools
import os
import re
from pathlib import Path
from typing import AbstractSet, Dict, FrozenSet, Iterable, Set, Tuple

from .rotation import ROOT

# The modules that the Python tests in each folder are mainly about. A C test names its modules by its includes.
SUBJECTS = {
    "api_model": "crdt/aggregate crdt/twin crdt/types node/core/write node/history node/service/state",
    "clients": "clients/c/src",
    "deploy": "deploy node/runtime/config",
    "docs": "node/service/openapi",
    "economy": "node/insight node/verdicts",
    "expected_failures": "crdt/aggregate crdt/twin node/core/write",
    "integration/access": "node/auth node/service/access node/store/audit",
    "integration/actions": "node/core/actions node/core/timers node/script node/service/actions node/sheet",
    "integration/api": "node/core/index node/core/write node/runtime/idempotency node/service/pipeline "
                       "node/service/request node/service/state",
    "integration/budgets": "node/core/log node/runtime/gateway",
    "integration/cache": "node/cache node/core/cold node/runtime/loading node/store/memory",
    "integration/cli": "node/cli node/runtime/config",
    "integration/compatibility": "node/store/postgres node/store/sqlite",
    "integration/fronts": "node/front node/front/http node/front/websocket node/runtime/gateway",
    "integration/growth": "node/backup node/split",
    "integration/history": "node/core/show node/core/turns node/history node/runtime/jobs node/service/history "
                           "node/store/finder node/store/index",
    "integration/live": "node/service/live node/service/subscriptions",
    "integration/membership": "node/core/closing node/core/forks node/core/identity node/core/lost "
                              "node/core/merge node/core/origins",
    "integration/monitoring": "node/base/system node/insight node/runtime/health node/service/admin",
    "integration/ownership": "node/core/drain node/core/home node/core/waits",
    "integration/replication": "gossip node/core/compare node/core/digest node/core/exchange node/core/identity "
                               "node/core/peers node/core/receive node/core/snapshot node/runtime/snapshot",
    "integration/schemas": "crdt/schema node/core/rules node/service/rules node/verdicts",
    "integration/shards": "node/base node/cli",
    "integration/standby": "node/runtime/lease node/runtime/loop",
    "integration/storage": "node/backup node/core/log node/runtime/recovery node/runtime/repair node/store "
                           "node/store/log node/store/postgres node/store/sqlite node/store/thread",
    "integration/types": "crdt/list crdt/types node/core/state node/core/volatile",
    "openapi": "node/service node/service/openapi",
    "provider": "node/auth",
    "rpg": "examples/rpg node/script",
    "undo": "node/cli node/history",
}


@functools.cache
def modules_of(changed: FrozenSet[str]) -> Set[str]:
    return {os.path.dirname(path) for path in changed if not path.endswith(".md")}


def rank(files: AbstractSet[str], modules: Iterable[str], changed: FrozenSet[str]) -> int:
    """Returns 0 if one of the files has changed, 1 if one of the modules has, and otherwise 2."""
    return 0 if files & changed else 2 if modules_of(changed).isdisjoint(modules) else 1


@functools.cache
def c_tests() -> Dict[str, Path]:
    return {path.stem: path for path in sorted(ROOT.glob("tests/**/test_*.c"))}


@functools.cache
def subjects_of(*command: str) -> Tuple[Set[str], Set[str]]:
    """The files of the test that has this command, and the modules that it is about."""
    files: Set[str] = set()
    modules: Set[str] = set()
    for word in command:
        if source := c_tests().get(os.path.basename(word)):
            files.add(os.path.relpath(source, ROOT))
            modules.update(re.findall(r'^#include "(.+)/\w+\.h"', source.read_text(encoding="utf-8"), re.M))
        elif word.endswith(".py"):
            script = os.path.relpath(word, ROOT)
            files.add(script)
            modules.update(SUBJECTS.get(os.path.dirname(script).removeprefix("tests/"), "").split())
    return files, modules
