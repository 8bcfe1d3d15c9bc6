#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# Three nodes under all protocols for an hour, to show whether memory and latency stay level; `./dev bench soak --help`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev setup
./dev build release braid bench_peers
/usr/bin/python3 -B tests/clients/prepare.py python --cache build/clients
exec /usr/bin/python3 -B bench/peers/soak.py "$@"
