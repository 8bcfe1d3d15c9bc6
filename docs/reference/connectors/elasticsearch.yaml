# Each reading as a document, with an API key.
name: elasticsearch
type: elasticsearch
from: {topics: [sensors]}
url: https://search.example.com:9200
token: ${env:TOKEN}
token_scheme: ApiKey
index: readings
