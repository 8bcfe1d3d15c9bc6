# A point for each reading.
name: influxdb2
type: influxdb2
from: {topics: [sensors]}
url: http://influx.example.com:8086
token: ${env:TOKEN}
org: acme
bucket: plant
measurement: readings
tags: {id: "${key}"}
integers: n
