# Keeps in a topic what is published to an exchange, by way of a queue that it declares.
name: from-rabbitmq
type: rabbitmq-source
servers: [rabbit1:5672, rabbit2:5672]
user: guest
password: ${env:PEER_PASSWORD}
queue: for-braid
exchange: orders
binding_keys: ["order.#"]
to: {topic: all-orders}
