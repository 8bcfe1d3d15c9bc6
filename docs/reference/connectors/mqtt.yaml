# Passes what devices publish on to another broker, under the name of this site.
name: to-hq
type: mqtt
from: {topics: [sensors]}
servers: hq.example.com:1883
topic: site7/${key}
