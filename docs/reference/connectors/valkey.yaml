# A hash for each device with its payload's fields, which ends a day after the device's last word.
name: devices
type: valkey
from: {topics: [sensors]}
host: valkey.example.com
password: ${env:DB_PASSWORD}
into: hash
key: device:${key}
ttl: 24h
