# Each message as a line.
name: firehose
type: firehose
from: {topics: [sensors]}
region: us-east-1
access_key: ${env:ACCESS_KEY}
secret_key: ${env:SECRET_KEY}
target: readings
