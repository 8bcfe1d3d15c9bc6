# Brings the events of a hub here. The password is the whole connection string.
name: from-event-hubs
type: azure-event-hubs-source
servers: plant.servicebus.windows.net:9093
password: ${env:PEER_PASSWORD}
topics: [orders]
to: {topic: hub}
