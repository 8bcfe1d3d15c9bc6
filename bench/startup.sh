#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# The time from a broker's start to its first acknowledgement, beside Apache Kafka; `./dev bench startup --help`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev build release braid
/usr/bin/python3 -B tests/clients/prepare.py python --cache build/clients
exec /usr/bin/python3 -B bench/peers/startup.py "$@"
