# The latest reading of each device, in a table whose key is `id`.
name: dynamodb
type: dynamodb
from: {topics: [sensors]}
region: us-east-1
access_key: ${env:ACCESS_KEY}
secret_key: ${env:SECRET_KEY}
target: devices
fields: {seen: "${timestamp}"}
