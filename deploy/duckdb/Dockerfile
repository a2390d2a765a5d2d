# Adds DuckDB, which runs queries, to Runnel's image. The result still has no shell.
#
#   docker build -t runnel . && docker build -t runnel:duckdb deploy/duckdb
ARG RUNNEL_IMAGE=runnel
# An image with pip, glibc and libstdc++.
ARG PYTHON_IMAGE=python:3.13-slim

FROM ${PYTHON_IMAGE} AS duckdb
ARG DUCKDB_VERSION=2.0.1
RUN pip install --no-cache-dir --only-binary :all: --target /wheel "duckdb-cli==$DUCKDB_VERSION" && \
	install -D /wheel/duckdb_cli/duckdb /out/usr/local/bin/duckdb && \
	ldd /out/usr/local/bin/duckdb | grep -o '/[^ ]*' | xargs -I{} install -D {} /out{}

FROM ${RUNNEL_IMAGE}
COPY --from=duckdb /out/ /
ENV RUNNEL_DUCKDB=/usr/local/bin/duckdb
