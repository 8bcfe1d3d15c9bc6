# A request for each reading, to a path of its device.
name: webhook
type: webhook
from: {topics: [sensors]}
url: https://hooks.example.com
path: /devices/${key}/readings
token: ${env:TOKEN}
headers:
  Idempotency-Key: ${topic}+${partition}+${offset}+${timestamp}
body: '{"text": "${key} has ${payload.t} degrees", "reading": ${payload}}'
