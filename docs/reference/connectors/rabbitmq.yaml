# Publishes orders to an exchange, routed by their key.
name: to-rabbitmq
type: rabbitmq
from: {topics: [orders]}
servers: [rabbit1:5672, rabbit2:5672]
user: guest
password: ${env:PEER_PASSWORD}
exchange: orders
routing_key: order.${key}
