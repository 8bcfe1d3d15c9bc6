# A point for each reading.
name: influxdb3
type: influxdb3
from: {topics: [sensors]}
url: http://influx.example.com:8181
token: ${env:TOKEN}
database: plant
measurement: readings
tags: {id: "${key}"}
integers: n
