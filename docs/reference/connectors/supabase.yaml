# The last state of each device, over the project's direct connection; its settings have the certificate.
#   CREATE TABLE devices (id text PRIMARY KEY, t float8);
name: devices
type: supabase
from: {topics: [sensors]}
host: db.example.supabase.co
user: postgres
password: ${env:DB_PASSWORD}
tls: {ca: /etc/braid/supabase.crt}
table: devices
keys: [id]
