# Keeps in a topic what is said on some subjects, as long as it listens.
name: from-nats
type: nats-source
servers: nats:4222
subject: sensors.>
to: {topic: heard}
