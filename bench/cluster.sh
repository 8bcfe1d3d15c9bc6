#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# Three nodes, beside three of Apache Kafka and three of RabbitMQ.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
./dev build release braid bench_kafka_load bench_amqp_load
/usr/bin/python3 tests/clients/prepare.py python --cache build/clients
exec /usr/bin/python3 -B bench/peers/cluster.py "$@"
