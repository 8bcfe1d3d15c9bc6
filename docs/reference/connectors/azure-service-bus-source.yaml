# Takes from a queue of Azure Service Bus. User and password are the name of a shared access policy and its key.
name: from-azure-service-bus
type: azure-service-bus-source
servers: plant.servicebus.windows.net:5671
user: RootManageSharedAccessKey
password: ${env:PEER_PASSWORD}
address: orders
to: {topic: all-orders}
