# The last state of each device: the payload's fields go into the columns of their names.
#   CREATE TABLE devices (id varchar(99) PRIMARY KEY, t float8);
name: devices
type: mariadb
from: {topics: [sensors]}
host: mariadb.example.com
database: metrics
user: braid
password: ${env:DB_PASSWORD}
table: devices
keys: [id]
