#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# Streams beside Redis Streams and the protocol's reference server; `./dev bench streams --help`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev setup
./dev build release braid bench_stream_load
/usr/bin/python3 -B tests/clients/streams/prepare.py streams --cache build/clients
PYTHONPATH=tests/clients:tests/clients/python exec /usr/bin/python3 -B bench/peers/streams.py "$@"
