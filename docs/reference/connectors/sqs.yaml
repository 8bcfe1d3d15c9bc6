# A FIFO queue, with a group for each key.
name: sqs
type: sqs
from: {topics: [sensors]}
region: us-east-1
access_key: ${env:ACCESS_KEY}
secret_key: ${env:SECRET_KEY}
target: https://sqs.us-east-1.amazonaws.com/123456789012/readings.fifo
