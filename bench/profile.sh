#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# The share of unoptimized code in each message path, and the sources to optimize; `./dev bench profile --help`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev build release braid bench_peers extension_counters
/usr/bin/python3 -B tests/clients/prepare.py python --cache build/clients
for kind in rocketmq streams; do /usr/bin/python3 -B tests/clients/$kind/prepare.py $kind --cache build/clients; done
PYTHONPATH=tests/clients:tests/clients/python:build/clients/python/packages \
  exec /usr/bin/python3 -B bench/peers/profile_sources.py "$@"
