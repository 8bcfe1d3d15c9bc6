# Readings into a hypertable.
#   CREATE TABLE readings (at timestamptz NOT NULL, device text, t float8);
#   SELECT create_hypertable('readings', 'at');
name: readings
type: timescaledb
from: {topics: [sensors]}
host: timescale.example.com
database: metrics
user: braid
password: ${env:DB_PASSWORD}
table: readings
columns:
  at: ${timestamp}
  device: ${key}
  t: ${payload.t}
positions: braid_positions
