# Keeps in a topic what is published at another broker. The key of each record is its name.
name: from-hq
type: mqtt-source
servers: hq.example.com:1883
topics: ["orders/#"]
to: {topic: orders}
