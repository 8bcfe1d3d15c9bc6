#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# The throughput, memory, delay and file count of an Iceberg table; `./dev bench iceberg --help`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev setup
./dev build release braid
/usr/bin/python3 -B tests/clients/prepare.py python --cache build/clients
PYTHONPATH=tests/clients:build/clients/python/packages exec /usr/bin/python3 -B bench/peers/iceberg.py "$@"
