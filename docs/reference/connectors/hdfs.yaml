# Parquet below /lake, with the columns that the messages have.
name: hdfs
type: hdfs
from: {topics: [sensors]}
url: http://namenode.example.com:9870
user: braid
path: lake/${topic}/day=%Y-%m-%d
format: parquet
compression: zstd
