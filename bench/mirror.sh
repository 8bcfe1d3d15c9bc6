#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# A mirror of Apache Kafka beside MirrorMaker 2; `./dev bench mirror --help`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev setup
./dev build release braid
/usr/bin/python3 -B tests/clients/prepare.py java --cache build/clients
PYTHONPATH=tests/clients exec /usr/bin/python3 -B bench/peers/mirror.py "$@"
