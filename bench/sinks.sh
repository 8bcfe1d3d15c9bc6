#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# The throughput of the PostgreSQL and file sinks; `./dev bench sinks --help`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev setup
./dev build release braid
/usr/bin/python3 -B tests/clients/prepare.py python --cache build/clients
exec /usr/bin/python3 -B tests/clients/launch.py --braid build/release/braid -- /usr/bin/python3 -B bench/peers/sinks.py "$@"
