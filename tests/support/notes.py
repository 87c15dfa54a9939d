"""Reads and changes the notes in the store of a node (node/store/note_place.h)."""
import hashlib
import os
import sqlite3
from contextlib import closing


def checksum(name, content):
    return hashlib.sha256(name.encode() + b"\0" + content).digest()


def database_of(node):
    return closing(sqlite3.connect(os.path.join(node.environment()["GS_DATA_DIR"], "globalstate.db"), timeout=30))


def stored_notes(node):
    """The notes of a node with SQLite, which may be running."""
    with database_of(node) as database:
        return dict(database.execute("SELECT name, bytes FROM notes"))


def remove_note(node, name, must_exist=True):
    """Removes a note of a stopped node with SQLite."""
    with database_of(node) as database, database:
        assert database.execute("DELETE FROM notes WHERE name = ?", (name,)).rowcount or not must_exist, name


def insert_statement(name, content):
    """The statement that adds a note to a store in PostgreSQL."""
    return (f"INSERT INTO global_state.notes (name, checksum, bytes) "
            f"VALUES ('{name}', '\\x{checksum(name, content).hex()}', '\\x{content.hex()}')")
