# Puts jobs straight into a queue of LavinMQ.
name: to-lavinmq
type: lavinmq
from: {topics: [jobs]}
servers: lavinmq:5672
routing_key: jobs
