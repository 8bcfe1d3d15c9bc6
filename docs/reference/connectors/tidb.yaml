# The last state of each device. A tombstone deletes its row.
#   CREATE TABLE devices (id varchar(99) PRIMARY KEY, t float8);
name: devices
type: tidb
from: {topics: [sensors]}
host: tidb.example.com
database: metrics
user: braid
password: ${env:DB_PASSWORD}
table: devices
keys: [id]
