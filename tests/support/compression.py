"""Makes compressed values visible to tests that search a store's bytes."""
import contextlib
import ctypes
import os
import re
import shutil
import sqlite3
import tempfile

MAGIC = b"\x28\xb5\x2f\xfd"
STEP = 1 << 17


class Span(ctypes.Structure):
    _fields_ = (("bytes", ctypes.c_void_p), ("size", ctypes.c_size_t), ("position", ctypes.c_size_t))


ZSTD = ctypes.CDLL("libzstd.so.1")
ZSTD.ZSTD_createDStream.restype = ctypes.c_void_p
ZSTD.ZSTD_freeDStream.argtypes = (ctypes.c_void_p,)
ZSTD.ZSTD_decompressStream.argtypes = (ctypes.c_void_p, ctypes.POINTER(Span), ctypes.POINTER(Span))
ZSTD.ZSTD_decompressStream.restype = ctypes.c_ssize_t  # errors are negative


def decompress(content: bytes, start: int = 0) -> bytes:
    """The content of the zstd frame at `start`, as far as it can be decoded."""
    stream, room, parts = ZSTD.ZSTD_createDStream(), ctypes.create_string_buffer(STEP), []
    source = Span(ctypes.cast(content, ctypes.c_void_p), len(content), start)
    while True:
        target = Span(ctypes.addressof(room), STEP, 0)
        wanted = ZSTD.ZSTD_decompressStream(stream, target, source)
        parts.append(ctypes.string_at(room, target.position))
        if wanted <= 0 or target.position == 0:
            ZSTD.ZSTD_freeDStream(stream)
            return b"".join(parts)


def unfiltered(state: bytes) -> bytes:
    """Reverts the filter of a state's body (node/store/index/body.h)."""
    numbers = [0, 0]

    def revert(found: "re.Match[bytes]") -> bytes:
        tag, size = found[0][:1], len(found[0]) - 1
        if size > 2 or found.start() + 2 >= len(state):
            return found[0]
        numbers.append((int.from_bytes(found[0][1:], "big") + numbers[-2]) % 256 ** size)
        return tag + numbers[-1].to_bytes(size, "big")

    return re.sub(rb"\xcc.|\xcd..|\xcf.{0,8}", revert, state, flags=re.DOTALL)


def expanded(content: bytes) -> bytes:
    """The bytes, followed by the contents of all zstd frames in them."""
    parts = [content]
    for found in re.finditer(re.escape(MAGIC), content):
        inner = decompress(content, found.start())
        parts += [expanded(inner), unfiltered(inner) if content[found.start() - 1] == 1 else b""]
    return b"\0".join(parts)


def compressed_values(path: str) -> list[bytes]:
    """The values of a SQLite file that have a frame. It reads a copy, because a reader would delay an erasure."""
    values = []
    with tempfile.TemporaryDirectory() as folder:
        for suffix in ("-wal", ""):
            with contextlib.suppress(FileNotFoundError):
                shutil.copyfile(path + suffix, os.path.join(folder, "copy" + suffix))
        with contextlib.closing(sqlite3.connect(os.path.join(folder, "copy"))) as database:
            database.text_factory = bytes
            tables = []
            with contextlib.suppress(sqlite3.DatabaseError):  # Some tests damage the file.
                tables = database.execute("SELECT name FROM sqlite_schema WHERE type = 'table'").fetchall()
            for table, in tables:
                with contextlib.suppress(sqlite3.DatabaseError):
                    for row in database.execute(f'SELECT * FROM "{table.decode()}"'):
                        values += [value for value in row if isinstance(value, bytes) and MAGIC in value]
    return values


def file_contents(path: "str | os.PathLike[str]") -> bytes:
    """A file's bytes and all that is compressed in them, including the values that SQLite spreads over pages."""
    with open(path, "rb") as file:
        content = file.read()
    values = compressed_values(os.fspath(path)) if content.startswith(b"SQLite format 3\0") else []
    return b"\0".join(map(expanded, [content, *values]))


def row_contents(text: str) -> bytes:
    """The text of PostgreSQL's rows, followed by the bytes and the compressed contents of their bytea values."""
    blobs = b"".join(bytes.fromhex(digits) for digits in re.findall(r"\\x((?:[0-9a-f]{2})+)", text))
    return text.encode() + expanded(blobs)
