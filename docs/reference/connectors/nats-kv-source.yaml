# Brings the values of a bucket into a topic, and from then on its changes.
name: from-kv
type: nats-kv-source
servers: nats:4222
bucket: devices
to: {topic: all-devices}
