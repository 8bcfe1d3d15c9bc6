# The last state of each device: the payload's fields go into the columns of their names.
#   CREATE TABLE devices (id text PRIMARY KEY, t float8);
name: devices
type: cockroachdb
from: {topics: [sensors]}
host: cockroach.example.com
database: metrics
user: braid
password: ${env:DB_PASSWORD}
table: devices
keys: [id]
