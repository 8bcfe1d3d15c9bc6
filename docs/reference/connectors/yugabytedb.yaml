# The last state of each device. A tombstone deletes its row.
#   CREATE TABLE devices (id text PRIMARY KEY, t float8);
name: devices
type: yugabytedb
from: {topics: [sensors]}
host: yugabyte.example.com
database: metrics
user: braid
password: ${env:DB_PASSWORD}
table: devices
keys: [id]
