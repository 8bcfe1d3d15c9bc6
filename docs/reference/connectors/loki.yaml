# A line for each reading, in a stream of its device.
name: loki
type: loki
from: {topics: [sensors]}
url: http://loki.example.com:3100
headers: {X-Scope-OrgID: plant}
labels: '{"job": "braid", "device": "${key}"}'
