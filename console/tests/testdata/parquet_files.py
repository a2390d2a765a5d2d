"""Writes the files that the preview tests read into the directory given as the argument."""

import os
import sys
from datetime import date
from decimal import Decimal
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq

os.chdir(sys.argv[1])


def column(value: object, kind: pa.DataType = None) -> pa.Array:
    return pa.array([value, None] * 150, kind)


types = pa.table(
    {
        "n": range(300),
        "id": column(2**64 - 1, pa.uint64()),
        "text": column("日本語"),
        "flag": column(True),
        "ratio": column(0.1, pa.float32()),
        "price": column(Decimal("-12345678901234567890.05")),
        "day": column(date(2024, 2, 29)),
        "at": column(1700000000123456789, pa.timestamp("ns", "UTC")),
        "raw": column(b"\0\xff"),
        "list": column([[1, None], []]),
        "map": column([("a", 1)], pa.map_(pa.string(), pa.int8())),
        "struct": column({"x": 2**53 + 1, "y": ["z"]}),
    }
)
delta = {"text": "DELTA_BYTE_ARRAY", "n": "DELTA_BINARY_PACKED"}
pq.write_table(types, "snappy")
pq.write_table(types, "gzip-groups", compression="gzip", row_group_size=7)
pq.write_table(types, "zstd-v2", compression="zstd", data_page_version="2.0")
pq.write_table(types, "small-pages", data_page_size=1, write_batch_size=3)
pq.write_table(types, "delta", use_dictionary=False, column_encoding=delta)
pq.write_table(types, "brotli", compression="brotli")
pq.write_table(types.slice(0, 0), "empty")

large = pa.table({"text": pa.repeat("x" * 100, 300_000)})
pq.write_table(large, "large", compression="none", use_dictionary=False)
huge = pa.table({"text": pa.repeat("x" * 400_000, 100), "n": range(100)})
options = {"compression": "zstd", "use_dictionary": False, "data_page_size": 1 << 30}
pq.write_table(huge, "huge-page", **options)
pq.write_table(huge, "huge-prefixes", column_encoding=delta, **options)
Path("zeros.zst").write_bytes(pa.compress(b"0" * (8 << 20), "zstd", asbytes=True) * 1000)
