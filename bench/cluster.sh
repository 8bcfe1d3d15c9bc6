#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# Three nodes, beside three nodes of other brokers.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev build release braid bench_peers
/usr/bin/python3 tests/clients/prepare.py python --cache build/clients
exec /usr/bin/python3 -B bench/peers/cluster.py "$@"
