"""The Spark data source "runnel", which reads and writes streams in batch and streaming queries.

Spark registers DefaultSource by itself, because the name of this package starts with "pyspark_".
The options are described in docs/services/query/spark.md.
"""

from .source import DefaultSource

__all__ = ["DefaultSource"]
