# Takes from a queue over AMQP 1.0. The address is one of RabbitMQ 4.
name: from-amqp10
type: amqp10-source
servers: broker.example.com:5672
user: guest
password: ${env:PEER_PASSWORD}
address: /queues/orders
to: {topic: all-orders}
