# Passes readings on to EMQX under their own names.
name: to-emqx
type: emqx
from: {topics: [sensors]}
servers: [emqx1:1883, emqx2:1883]
user: braid
password: ${env:PEER_PASSWORD}
