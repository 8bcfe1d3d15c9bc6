# Mirrors two topics to another cluster, with their keys, headers, times and tombstones.
name: mirror
type: kafka
from: {topics: [orders, payments]}
servers: [kafka1:9092, kafka2:9092]
topic: site7.${topic}
