# Each message as a record, with its key as the partition key.
name: kinesis
type: kinesis
from: {topics: [sensors]}
region: us-east-1
access_key: ${env:ACCESS_KEY}
secret_key: ${env:SECRET_KEY}
target: readings
