#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# RocketMQ's Java client on Braid and on RocketMQ; `./dev bench rocketmq --help`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev setup
./dev build release braid
/usr/bin/python3 -B tests/clients/rocketmq/prepare.py rocketmq --cache build/clients
PYTHONPATH=tests/clients:tests/clients/python exec /usr/bin/python3 -B bench/peers/rocketmq.py "$@"
