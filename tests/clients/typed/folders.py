"""Schema directories for the tests of `schema generate`. A folder is a dict from file names to JSON values or text."""
import json, pathlib, random, re, subprocess

ROOT = pathlib.Path(__file__).resolve().parents[3]
ECHO = "function run(ctx, args) return args end"
STRING = {"type": "register", "value": "string"}
COUNTER = {"type": "counter"}
# The class that has the operations of each field type. A map has a generated class.
CLASSES = {"register": "RegisterField", "mvregister": "MultiRegisterField", "counter": "CounterField",
           "bounded_counter": "BoundedCounterField", "max": "MaxField", "min": "MinField", "flag_ew": "FlagField",
           "flag_dw": "FlagField", "set": "SetField", "set_rw": "SetField", "list": "ListField", "log": "LogField",
           "leaderboard": "LeaderboardField", "hyperloglog": "HyperLogLogField", "map": "map"}

HOSTILE = [
    "", " ", "_", "__", "-", "$", "0", "1", "01", "1e3", "-1", "2fa", "N2fa", "NaN", "gold", "Gold", "GOLD", "a_b",
    "aB", "a-b", "a.b", "a b", "a/b", "a~b", "~0", "~1", '"', "'", "`${x}`", "\\", "\\u0041", "a\nb", "\r", "\t",
    "\x7f", "\x85", "\u2028", "\u2029", "\ufeff", "a\u200db", "\u202e", "*/", "/*", "**", "//", "</summary>", "&",
    "]]>", "%s%n", "{0}", "#if", "@ts-expect-error", "größe", "é", "e\u0301", "золото", "金币", "ゴールド", "골드", "זהב", "🗡",
    "🛡", "__proto__", "__proto___", "constructor", "constructor_", "prototype", "toString", "valueOf",
    "hasOwnProperty", "toJSON", "then", "isPrototypeOf", "propertyIsEnumerable", "toLocaleString", "length", "at",
    "at_", "set", "set_", "get", "unset", "path", "require", "expire", "class", "new", "this", "base", "default",
    "readonly", "static", "null", "undefined", "await", "value", "field", "item", "get_Item", "count", "key", "json",
    "gs", "client", "system", "global", "action", "event", "typed", "typedStates", "object", "equals", "finalize",
    "getType", "getHashCode", "memberwiseClone", "referenceEquals", "hostile", "hostileState", "HostileFields",
    "hostile0Args", "hostile0Result", "x" * 127 + "a", "x" * 127 + "b", "y" * 256, "金" * 85]

MATCH = {"seats": {"items": {"members": {"kills": {"value": "integer", "min": 0, "max": 99}, "note": {},
                                         "gear": {"members": {}, "optional": True}}}},
         "loot": {"members": {"*": {"items": {"value": "string"}}, "best": {"value": "list"}}, "optional": True},
         "grid": {"items": {"items": {"value": "number"}}, "optional": True}, "few": {"maxSize": 2, "optional": True}}

GAME = {
    "hero.json": {"fields": {
        "/name": {**STRING, "required": True, "index": True},
        "/coins": {"type": "bounded_counter", "was": "/gold"},
        "/xp": {**COUNTER, "index": True},
        "/seed": {"type": "register", "value": "integer"},
        "/level": {"type": "register", "value": "integer", "min": 1, "max": 80},
        "/speed": {"type": "register", "value": "number"},
        "/brave": {"type": "register", "value": "boolean"},
        "/loose": {"type": "register"},
        "/titles": {"type": "mvregister", "value": "string"},
        "/best": {"type": "max", "value": "integer"},
        "/lap": {"type": "min"},
        "/online": {"type": "flag_ew"},
        "/trusted": {"type": "flag_dw"},
        "/tags": {"type": "set", "maxLength": 20, "index": True},
        "/friends": {"type": "set_rw"},
        "/route": {"type": "list"},
        "/chat": {"type": "log", "maxLength": 20},
        "/board": {"type": "leaderboard"},
        "/visitors": {"type": "hyperloglog"},
        "/settings": {"type": "map"},
        "/bag/*": {"type": "bounded_counter"},
        "/bag/label": STRING,
        "/quests/*/stage": {"type": "register", "transitions": {"": ["open"], "open": ["done"]}},
        "/quests/*/kills/*": COUNTER,
        "/quests/main/chapter": COUNTER,
    }, "closed": True},
    "actions/train.lua": """function run(ctx, args)
        if args.note == "no" then ctx.reject("lazy") end
        ctx.change("hero", args.hero, {{op = "increment", path = "/xp", by = args.by}})
        return {gained = args.by, note = args.note}
    end""",
    "actions/train.json": {
        "args": {"hero": {"value": "string"}, "by": {"value": "integer"}, "note": {"maxLength": 9, "optional": True}},
        "result": {"gained": {"value": "integer"}, "note": {"value": "string", "optional": True}}},
    "actions/report.lua": "function run(ctx, args) return {seats = args.seats, loot = args.loot, grid = {{}}} end",
    "actions/report.json": {"args": MATCH, "result": MATCH},
    "actions/shop.echo.lua": ECHO,
    "actions/rest.lua": "function run() end",
    "actions/rest.json": {"args": {}, "result": {"dream": {"optional": True}}},
}
# Both round trips leave this state in hero/ada.
ADA = {"name": "Ada", "coins": 7, "gold": 7, "xp": 2 ** 63 - 1, "seed": -2 ** 63, "level": 4, "speed": 1.5,
       "brave": True,
       "loose": [1], "titles": ["Dame"], "best": 2 ** 53 + 1, "lap": 2 ** 53 + 1, "online": True, "trusted": False,
       "tags": ["7"], "friends": [2 ** 53 + 1], "route": ["b"], "chat": ["edited"],
       "board": [{"member": "bob", "score": 2 ** 53 + 1}], "visitors": 1, "settings": {"keys": {"a/b": 1}},
       "bag": {"a/b~c": 2, "label": "mine"},
       "quests": {"main": {"chapter": 1, "stage": "open"}, "side": {"kills": {"rat": 3}}}}


def pointer(*names):
    return "".join("/" + name.replace("~", "~0").replace("/", "~1") for name in names)


def chunks(names, size):
    return enumerate(names[at:at + size] for at in range(0, len(names), size))


def support_words(file, pattern):
    code = re.sub(r"//.*|/\*.*", "", (ROOT / "node" / "cli" / "backend" / "generate" / file).read_text())
    return sorted(set(re.findall(pattern, code)))


def hostile(words):
    """Uses the hostile names and `words` in every position where a name can occur."""
    folder = {
        "hostile.json": {"fields": {pointer(name): STRING for name in HOSTILE}},
        "maps.json": {"fields": {pointer(name, name): COUNTER for name in HOSTILE}},
        "renamed.json": {"fields": {"/*": COUNTER, **{f"/n{i}": {**STRING, "was": pointer(name)}
                                                      for i, name in enumerate(HOSTILE)}}},
        "choices.json": {"fields": {
            "/step": {"type": "register", "transitions": {"": ["\0", *HOSTILE]}, "index": True}}},
        "deep.json": {"fields": {pointer(*[name] * 16): COUNTER for name in ("*", "y" * 256, "金" * 85)}},
        "closed.json": {"closed": True},
    }
    for i, names in chunks(words + HOSTILE, 120):
        folder[f"words{i}.json"] = {"fields": {pointer(*parent, name): COUNTER for name in (*names, "*")
                                               for parent in ((), ("inner",))} | {"/inner": {"type": "map"}}}
    for i, names in chunks(HOSTILE[::-1] + words, 60):
        folder[f"actions/hostile{i}.lua"] = ECHO
        folder[f"actions/hostile{i}.json"] = {"args": {name: {"value": "string"} for name in names},
                                              "result": {name: {"optional": True} for name in names}}
        nested = {name: {"items": {"members": {name: {}}}} for name in names if len(name) < 20}
        folder[f"actions/nested{i}.lua"] = ECHO
        folder[f"actions/nested{i}.json"] = dict.fromkeys(("args", "result"), {"all": {"members": nested}})
    stems = [match[1] for word in words if (match := re.fullmatch("(.+)(State|Fields|Filter|Args|Result)", word))]
    for name in HOSTILE + stems + ["codecs", "aggregates", "call"]:
        if re.fullmatch(r"[\w.:-]{1,128}", name, re.ASCII):
            folder.setdefault(f"{name}.json", {})
            folder |= {f"actions/{name}.lua": ECHO, f"actions/{name}.json": {"args": {}, "result": {}}}
    return folder


def random_rule(rng, may_index):
    kind = rng.choice([*CLASSES, "register", "register"])
    rule = {"type": kind, "required": rng.random() < 0.3}
    if kind in ("register", "mvregister", "max", "min") and rng.random() < 0.7:
        rule["value"] = rng.choice(["string", "integer", "number", "boolean"])
    is_number = kind in ("register", "counter", "bounded_counter", "max", "min")
    if is_number and rule.get("value") not in ("string", "boolean") and rng.random() < 0.4:
        rule |= {"min": rng.choice([0, -5]), "max": rng.choice([9, 9.5, 2 ** 63 - 1])}
    elif kind in ("register", "mvregister", "set", "set_rw", "list", "log") and rule.get("value", "string") == "string":
        transitions = {"transitions": {"": rng.sample(HOSTILE, rng.randrange(3))}} if kind == "register" else {}
        rule |= rng.choice([{}, {"maxLength": 5}, transitions])
    return rule | {"index": may_index and kind not in ("map", "leaderboard") and rng.random() < 0.5}


def random_schema(rng):
    names, rules = rng.sample(HOSTILE, 5) + ["*", "*"], {}

    def is_parent(parent, child):
        return len(parent) < len(child) and all(a in (b, "*") for a, b in zip(parent, child))

    for _ in range(rng.randrange(17)):
        path = tuple(rng.choices(names, k=rng.choice([1, 1, 2, 2, 3, 4])))
        grown = {**rules, path: random_rule(rng, "*" not in path)}
        if not any(rule["type"] != "map" and is_parent(a, b) for a, rule in grown.items() for b in grown):
            rules = grown
    for i, (path, rule) in enumerate(rules.items()):
        if len(path) == 1 and path != ("*",) and rng.random() < 0.3:
            rule["was"] = f"/old{i}"
    return {"fields": {pointer(*path): rule for path, rule in rules.items()}, "closed": rng.random() < 0.5}


def random_folder(seed, count=30):
    rng = random.Random(seed)
    values = [{}, {"maxLength": 3}, {"min": 0, "max": 1}, *({"value": value} for value in
                                                            ("string", "integer", "number", "boolean"))]
    folder = {}
    for i in range(count):
        folder[f"random{i}.json"] = random_schema(rng)
        folder[f"actions/random{i}.lua"] = ECHO
        folder[f"actions/random{i}.json"] = {
            part: {name: {**rng.choice(values), "optional": rng.random() < 0.5}
                   for name in rng.sample(HOSTILE, rng.randrange(5))}
            for part in ("args", "result") if rng.random() < 0.8}
    return folder


def write(directory, folder):
    directory.mkdir(parents=True, exist_ok=True)
    for name, content in folder.items():
        (directory / name).parent.mkdir(exist_ok=True)
        (directory / name).write_text(content if isinstance(content, str) else json.dumps(content))
    return directory


def run(*command, status=0, **options):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", errors="replace",
                          timeout=500, **options)
    if done.returncode != status:
        raise AssertionError(f"{command[0]} exited with {done.returncode}:\n{done.stdout[:6000]}")
    return done.stdout
