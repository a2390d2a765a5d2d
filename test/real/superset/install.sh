#!/usr/bin/env bash
# Installs Superset and DuckDB under bin/real/superset-python.
exec "$(dirname "$0")/../virtualenv.sh" superset
