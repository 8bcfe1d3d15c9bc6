# A document for each reading, with its time, and each once.
name: readings
type: mongodb
from: {topics: [sensors]}
uri: mongodb://mongo1.example.com,mongo2.example.com/?replicaSet=main
user: braid
password: ${env:DB_PASSWORD}
database: metrics
collection: readings
time_field: at
