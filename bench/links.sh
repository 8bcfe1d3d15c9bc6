#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# What links need of a thin line and of memory, beside the bridge of Mosquitto; `./dev bench links --help`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev setup
./dev build release braid
/usr/bin/python3 -B tests/clients/prepare.py python --cache build/clients
PYTHONPATH=tests/clients:build/clients/python/packages exec /usr/bin/python3 -B bench/peers/links.py "$@"
