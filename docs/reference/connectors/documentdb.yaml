# The last state of each device. The authorities are those of Amazon's bundle.
name: devices
type: documentdb
from: {topics: [sensors]}
uri: mongodb://example.cluster-abc.eu-west-1.docdb.amazonaws.com/?replicaSet=rs0
tls: {ca: /etc/braid/global-bundle.pem}
user: braid
password: ${env:DB_PASSWORD}
database: metrics
collection: devices
id: ${key}
