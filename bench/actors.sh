#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# Durable messages a second of an extension's actors, and the memory of one that is unloaded.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev build release braid extension_counters
/usr/bin/python3 -B tests/clients/prepare.py python --cache build/clients
PYTHONPATH=tests/clients:build/clients/python/packages exec /usr/bin/python3 -B bench/peers/actors.py "$@"
