# Puts each order once into the stream that has the subjects orders.>.
name: to-jetstream
type: nats-jetstream
from: {topics: [orders]}
servers: [nats1:4222, nats2:4222]
subject: orders.${key}
