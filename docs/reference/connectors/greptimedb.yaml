# A row for each reading, in a table that GreptimeDB makes.
name: greptimedb
type: greptimedb
from: {topics: [sensors]}
url: http://greptime.example.com:4000
user: braid
password: ${env:PASSWORD}
database: plant
measurement: readings
tags: {id: "${key}"}
integers: n
