# A point for each reading: its key is a tag, and its other members are fields.
name: influxdb
type: influxdb
from: {topics: [sensors]}
url: http://influx.example.com:8086
user: braid
password: ${env:PASSWORD}
database: plant
measurement: readings
tags: {id: "${key}"}
integers: n
