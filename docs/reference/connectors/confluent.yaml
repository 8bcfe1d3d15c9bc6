# Sends orders to Confluent Cloud. The user is an API key, the password its secret.
name: to-confluent
type: confluent
from: {topics: [orders]}
servers: pkc-12345.eu-central-1.aws.confluent.cloud:9092
user: K7EXAMPLEKEY
password: ${env:PEER_PASSWORD}
