# A notification when it is too hot.
name: sns
type: sns
from: {topics: [sensors]}
filter: payload.t > 30
region: us-east-1
access_key: ${env:ACCESS_KEY}
secret_key: ${env:SECRET_KEY}
target: arn:aws:sns:us-east-1:123456789012:heat
value: ${key} has ${payload.t} degrees
