# Readings by INSERT, every five seconds, at least once. For large amounts write Parquet to S3, and COPY from there.
#   CREATE TABLE readings (at timestamptz, device text, t float8);
name: readings
type: redshift
from: {topics: [sensors]}
host: example.eu-west-1.redshift.amazonaws.com
database: metrics
user: braid
password: ${env:DB_PASSWORD}
table: readings
columns:
  at: ${timestamp}
  device: ${key}
  t: ${payload.t}
