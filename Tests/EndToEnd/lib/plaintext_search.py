"""Finds marks in files: as they are, in Base64, in zstd frames, and in the LZ4 blocks of RocksDB's tables.

It tries every possible start of compressed data, so it also finds deleted rows and the contents of reused files.
"""

import base64
import ctypes
import re
from pathlib import Path

_zstd, _lz4 = ctypes.CDLL("libzstd.so.1"), ctypes.CDLL("liblz4.so.1")
_zstd.ZSTD_findFrameCompressedSize.restype = _zstd.ZSTD_decompress.restype = ctypes.c_ssize_t
_output = ctypes.create_string_buffer(32 << 20)


def mark(name):
    return f"plaintext-of-{name}-"


def _spellings(name):
    text = mark(name).encode()
    return [text] + [base64.b64encode(text[shift:])[:-4] for shift in range(3)]


def _zstd_frames(content):
    for match in re.finditer(re.escape(b"\x28\xb5\x2f\xfd"), content):
        rest = content[match.start():]
        size = _zstd.ZSTD_findFrameCompressedSize(rest, ctypes.c_size_t(len(rest)))
        if size > 0 and (count := _zstd.ZSTD_decompress(_output, ctypes.c_size_t(len(_output)), rest, ctypes.c_size_t(size))) > 0:
            yield ctypes.string_at(_output, count)


def _lz4_blocks(table):
    """A block begins with its size as a varint. The block before it ends with its compression type and a checksum."""
    for match in re.finditer(rb"(?:\A|(?<=[\x00\x04]....))(?=([\x80-\xff]{0,2}[\x10-\x7f]|[\x80-\xff]{1,2}[\x01-\x0f]))", table, re.DOTALL):
        size = sum((byte & 0x7F) << 7 * index for index, byte in enumerate(match[1]))
        source = table[match.end(1):match.end(1) + 2 * size]
        if _lz4.LZ4_decompress_safe_partial(source, _output, len(source), size, size) == size:
            yield ctypes.string_at(_output, size)


def _forms(content, form, is_table=False):
    yield form, content
    for frame in _zstd_frames(content):
        yield from _forms(frame, "zstd")
    for block in _lz4_blocks(content) if is_table else []:
        yield from _forms(block, "lz4")


def search(names, *directories):
    """Returns (name, path, form) for each finding. No process may be changing the directories."""
    spellings = [(name, text) for name in names for text in _spellings(name)]
    return {
        (name, str(path), form)
        for directory in directories
        for path in Path(directory).rglob("*")
        if path.is_file()
        for form, content in _forms(path.read_bytes().rstrip(b"\0") + bytes(16), "raw", path.suffix == ".sst")
        for name, text in spellings
        if text in content
    }
