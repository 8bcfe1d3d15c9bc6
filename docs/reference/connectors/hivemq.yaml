# Passes readings on to HiveMQ Cloud under their own names.
name: to-hivemq
type: hivemq
from: {topics: [sensors]}
servers: 0123456789abcdef.s1.eu.hivemq.cloud:8883
user: braid
password: ${env:PEER_PASSWORD}
