# Shows readings to whoever listens at NATS at that moment.
name: to-nats
type: nats
from: {topics: [sensors]}
servers: nats:4222
subject: sensors.${key}
