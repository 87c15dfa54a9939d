"""Writes marked texts to aggregates of the type `hero`, and finds them in the bytes of a region's stores."""
import os
import re

from support.builders import assign, event
from support.compression import file_contents, row_contents


def mark(hero):
    return f"MARK.{hero}."


def named(hero, number=0, **more):
    text = mark(hero) + str(number)
    return event("hero/" + hero, assign("/name", text), eventType="named", data={"email": text},
                 metadata={"ip": text}) | more


def marks_in(content):
    return {name.decode() for name in re.findall(rb"MARK\.(\w+)\.", content)}


def marks_in_files(node):
    """{hero: files}, for all files of the region, including its log output."""
    found = {}
    for folder, _, names in os.walk(node.directory):
        for name in names:
            try:
                for hero in marks_in(file_contents(os.path.join(folder, name))):
                    found.setdefault(hero, []).append(name)
            except FileNotFoundError:
                pass
    return found


def marks_in_tables(server, database):
    """{hero: tables}. The text of a row shows a bytea column in hexadecimal."""
    found = {}
    for table, in server.query("SELECT tablename FROM pg_tables WHERE schemaname = 'global_state'", database):
        text = str(server.query(f"SELECT t::text FROM global_state.{table} t", database))
        for hero in marks_in(row_contents(text)):
            found.setdefault(hero, []).append(table)
    return found
