# A row for each reading, and each once: the offsets are kept in the same transaction.
#   CREATE TABLE readings (at datetime(3), device text, t float8);
name: readings
type: mysql
from: {topics: [sensors]}
host: mysql.example.com
database: metrics
user: braid
password: ${env:DB_PASSWORD}
table: readings
columns:
  at: ${timestamp}
  device: ${key}
  t: ${payload.t}
positions: braid_positions
