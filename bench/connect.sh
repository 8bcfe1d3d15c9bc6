#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# One topic into one table of PostgreSQL, by Braid's connector and by Kafka Connect; `./dev bench connect --help`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev setup
./dev build release braid
for kind in java python; do /usr/bin/python3 -B tests/clients/prepare.py $kind --cache build/clients; done
/usr/bin/python3 -B tests/clients/databases/prepare.py jdbc-sink --cache build/clients
exec /usr/bin/python3 -B tests/clients/launch.py --braid build/release/braid -- /usr/bin/python3 -B bench/peers/connectors.py "$@"
