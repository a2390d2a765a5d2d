# Adds DuckDB, which runs queries, to Runnel's image. The result still has no shell.
#
#   docker build -t runnel . && docker build -t runnel:duckdb deploy/duckdb
ARG RUNNEL_IMAGE=runnel
# An image with pip, glibc and libstdc++.
ARG PYTHON_IMAGE=python:3.13-slim

FROM ${RUNNEL_IMAGE} AS server
FROM ${PYTHON_IMAGE} AS duckdb
# By default, the version that Runnel is tested with.
ARG DUCKDB_VERSION=
COPY --from=server /runnel /runnel
RUN /runnel install duckdb $DUCKDB_VERSION && \
	install -D /usr/local/share/runnel-sdk/duckdb/current/duckdb /out/usr/local/bin/duckdb && \
	ldd /out/usr/local/bin/duckdb | grep -o '/[^ ]*' | xargs -I{} install -D {} /out{}

FROM ${RUNNEL_IMAGE}
COPY --from=duckdb /out/ /
ENV RUNNEL_DUCKDB=/usr/local/bin/duckdb
