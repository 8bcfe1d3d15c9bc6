# A statement of your own for each message; the placeholders are bound as values.
#   CREATE TABLE readings (at timestamptz, device text, t float8);
name: readings
type: neon
from: {topics: [sensors]}
host: ep-example-123456.eu-central-1.aws.neon.tech
database: metrics
user: braid
password: ${env:DB_PASSWORD}
statement: INSERT INTO readings (at, device, t) VALUES (${timestamp}, ${key}, ${payload.t})
positions: braid_positions
