"""Reads and writes the causal tokens of a deployment without shards."""
import base64

UNKNOWN_ORIGIN = b"\xee" * 16


def heads_of(token: str) -> dict[bytes, int]:
    """The last sequence number of each origin."""
    data, heads = base64.urlsafe_b64decode(token + "==")[1:], {}
    while data:
        length = next(index for index, byte in enumerate(data[16:], 1) if byte < 0x80)
        heads[data[:16]] = sum((byte & 0x7f) << 7 * index for index, byte in enumerate(data[16:16 + length]))
        data = data[16 + length:]
    return heads


def token_of(heads: dict[bytes, int]) -> str:
    data = bytearray([1])
    for origin, seq in sorted(heads.items()):
        data += origin
        while seq >= 0x80:
            data.append(0x80 | seq & 0x7f)
            seq >>= 7
        data.append(seq)
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()
