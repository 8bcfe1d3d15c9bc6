#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# What a delivered message costs in simulated clusters of 3 to 24 nodes; `./dev bench scale --help`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev build release braid
exec /usr/bin/python3 -B bench/peers/scale.py "$@"
