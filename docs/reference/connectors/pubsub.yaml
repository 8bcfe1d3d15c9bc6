# Each message as it is, with its key as an attribute.
name: pubsub
type: pubsub
from: {topics: [sensors]}
service_account: ${env:GOOGLE_KEY}
project: plant
topic: readings
