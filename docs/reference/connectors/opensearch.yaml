# Each reading as a document. With `id: ${key}` the index would have the latest of each device.
name: opensearch
type: opensearch
from: {topics: [sensors]}
url: https://search.example.com:9200
user: braid
password: ${env:PASSWORD}
index: readings
