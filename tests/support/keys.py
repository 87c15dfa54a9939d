"""Key files for test nodes. Starting `globalstate keygen` costs far more than generating a key."""
import base64
import functools
import os

_tried_programs = set()


@functools.cache
def _sodium():
    import ctypes  # Many tests need only one key, and can omit this import.
    library = ctypes.CDLL("libsodium.so")
    assert library.sodium_init() >= 0
    return ctypes.create_string_buffer, library


def create_key(cluster, region, path):
    """Writes a new random key to `path`, and returns its line for a trust file.

    Each program creates the first of its keys itself, so every test still uses a key from that program's release."""
    if cluster.program not in _tried_programs:
        _tried_programs.add(cluster.program)
        return cluster.run("keygen", "--region", region, "--out", path).stdout.strip()
    new_buffer, sodium = _sodium()
    seed, public, secret = os.urandom(32), new_buffer(32), new_buffer(64)
    assert sodium.crypto_sign_seed_keypair(public, secret, seed) == 0
    with open(path, "xb", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
        file.write(base64.b64encode(seed) + b"\n")
    return f"{region} {base64.b64encode(public.raw).decode()}"
