# Keeps the last value of each key in a bucket. A tombstone deletes it.
name: to-kv
type: nats-kv
from: {topics: [devices]}
servers: nats:4222
bucket: devices
