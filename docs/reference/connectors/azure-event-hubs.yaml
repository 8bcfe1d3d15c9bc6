# Sends orders to the event hub of that name. The password is the whole connection string.
name: to-azure-event-hubs
type: azure-event-hubs
from: {topics: [orders]}
servers: plant.servicebus.windows.net:9093
password: ${env:PEER_PASSWORD}
