# Sends orders to Redpanda, logged in by SCRAM.
name: to-redpanda
type: redpanda
from: {topics: [orders]}
servers: redpanda:9092
user: braid
password: ${env:PEER_PASSWORD}
