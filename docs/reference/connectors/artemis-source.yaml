# Takes from a queue of ActiveMQ Artemis.
name: from-artemis
type: artemis-source
servers: artemis:5672
user: artemis
password: ${env:PEER_PASSWORD}
address: orders
to: {topic: all-orders}
