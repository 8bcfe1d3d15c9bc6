# Sends orders to a queue of ActiveMQ Artemis.
name: to-artemis
type: artemis
from: {topics: [orders]}
servers: artemis:5672
user: artemis
password: ${env:PEER_PASSWORD}
address: orders
