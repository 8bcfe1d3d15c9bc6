#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# Crowds that log in or shake hands at once, on one core, while others go on; `./dev bench logins --help`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev build release braid bench_session_load bench_mqtt_load
exec /usr/bin/python3 -B bench/peers/logins.py "$@"
