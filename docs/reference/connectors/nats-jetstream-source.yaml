# Brings each message of a stream here once.
name: from-jetstream
type: nats-jetstream-source
servers: [nats1:4222, nats2:4222]
stream: ORDERS
to: {topic: all-orders}
