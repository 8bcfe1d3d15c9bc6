#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# Measures Braid beside its peers and writes docs/reference/performance.md; `./dev bench report --help`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev setup
./dev build release braid bench_peers
/usr/bin/python3 -B tests/clients/prepare.py python --cache build/clients
exec /usr/bin/python3 -B bench/peers/full_report.py "$@"
