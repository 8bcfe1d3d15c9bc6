# Keeps the last reading of each device at a Mosquitto, for displays that come and go.
name: to-mosquitto
type: mosquitto
from: {topics: [sensors]}
servers: 127.0.0.1:1884
version: "3.1.1"
retain: true
