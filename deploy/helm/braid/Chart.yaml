apiVersion: v2
name: braid
description: A cluster of Braid, one broker for MQTT, Kafka and AMQP clients
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.30.0-0"
