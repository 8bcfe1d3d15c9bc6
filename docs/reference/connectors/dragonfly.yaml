# A list for each device with its last hundred temperatures.
name: recent
type: dragonfly
from: {topics: [sensors]}
host: dragonfly.example.com
password: ${env:DB_PASSWORD}
into: list
key: recent:${key}
value: ${payload.t}
max_length: 100
