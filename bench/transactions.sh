#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# Commits a second, at Braid and at Apache Kafka.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev build release braid
exec /usr/bin/python3 -B bench/peers/transactions.py "$@"
