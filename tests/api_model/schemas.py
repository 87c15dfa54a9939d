"""A type's schema (docs/guides/rules.md): what it says about a path, and the names under which fields are shown."""
from typing import Any, Optional

from outcomes import Skip
from state import Path
from values import pointer


class Schema:
    def __init__(self, document: Optional[dict[str, Any]] = None, earlier: Optional["Schema"] = None) -> None:
        """`earlier` is the schema that this one replaces, if its stored names stay."""
        self.document = document or {}
        self.aliases: dict[str, str] = {}  # from a name in the root to the name under which the field is stored
        remembered = earlier.aliases if earlier else {}
        for text, field in self.document.get("fields", {}).items():
            name, other = pointer(text)[0], pointer(field.get("was", text))[0]
            stored = remembered.get(other, other)
            if name != stored:
                self.aliases.update({alias: target for alias, target in remembered.items() if target == stored})
                self.aliases[name] = stored
        self.fields = {self.stored(pointer(text)): field for text, field in self.document.get("fields", {}).items()}
        lifetime = self.document.get("lifetime", {})
        self.ttl: Optional[int] = lifetime.get("ttlSeconds")
        self.has_homes = self.document.get("writes") == "home"
        self.home_follows_player = self.document.get("homeFollows") == "player"
        self.compensates = self.document.get("onRemoteBreach") == "compensate"

    def stored(self, path: Path) -> Path:
        return (self.aliases.get(path[0], path[0]), *path[1:]) if path else path

    def field(self, path: Path) -> Optional[dict[str, Any]]:
        """An exact name goes before `*`."""
        return self.fields.get(path) or self.fields.get((*path[:-1], "*")) if path else None

    def is_map(self, path: Path) -> bool:
        """As declared, or as the rules for its members imply."""
        field = self.field(path)
        return field["type"] == "map" if field else bool(path) and any(
            each[:len(path)] == path for each in self.fields)

    def without_null_maps(self, path: Path, value: Any) -> Any:
        return {name: self.without_null_maps((*path, name), member) for name, member in value.items()
                if member is not None or not self.is_map((*path, name))} if isinstance(value, dict) else value

    def access_fields(self) -> list[Path]:
        rules = self.document.get("access", {})
        lists = [rules.get("read", []), *(grant["who"] for grant in rules.get("write", {}).values())]
        return [self.stored(pointer(rule)) for who in lists for rule in who if rule[0] == "/"]

    def initial_paths(self) -> list[Path]:
        return [path for path, field in self.fields.items() if "initial" in field]

    def gain_paths(self) -> set[Path]:
        return {path for path, field in self.fields.items() if "maxGain" in field}

    def shown(self, document: Optional[dict[str, Any]]) -> Optional[dict[str, Any]]:
        """A document shows a renamed field under all of its names."""
        if document is None:
            return None
        return {**document, **{alias: document[stored] for alias, stored in self.aliases.items() if stored in document}}

    def stored_document(self, document: dict[str, Any]) -> dict[str, Any]:
        stored = {self.aliases.get(name, name): value for name, value in document.items()}
        if len(stored) < len(document):
            raise Skip("a document has one field under two names")
        return dict(self.without_null_maps((), stored))
