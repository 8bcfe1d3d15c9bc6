#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# AMQP 1.0 beside RabbitMQ's plugin: messages a second, and CPU for each; `./dev bench amqp10 --help`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev build release braid
exec /usr/bin/python3 -B bench/peers/amqp10.py "$@"
