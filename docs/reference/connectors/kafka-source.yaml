# Brings topics of another cluster here, each record once.
name: from-kafka
type: kafka-source
servers: [kafka1:9092, kafka2:9092]
topics: [orders]
to: {topic: "hq.${topic}", partitions: 4}
