#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# The latency of other clients, and each node's memory, while two shards have no majority and are flooded. The scenario
# is that of a test, which prints these figures.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev build release braid
ctest --test-dir build/release --verbose -R 'clients: python cluster confinement' |
  grep -E 'round trips|The flood|Error|tests passed'
