# Sends orders to Amazon MSK, logged in by SCRAM. IAM is not spoken.
name: to-aws-msk
type: aws-msk
from: {topics: [orders]}
servers: b-1.plant.abc123.c2.kafka.eu-west-1.amazonaws.com:9096
user: braid
password: ${env:PEER_PASSWORD}
