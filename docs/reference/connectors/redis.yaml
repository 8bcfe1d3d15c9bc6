# A stream of the newest million readings, each once.
name: readings
type: redis
from: {topics: [sensors]}
host: redis.example.com
password: ${env:DB_PASSWORD}
into: stream
key: readings
fields:
  device: ${key}
  t: ${payload.t}
max_length: 1000000
positions: braid
