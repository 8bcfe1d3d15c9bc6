# A table for DuckDB, Spark or Athena, partitioned by day.
name: parquet
type: parquet
from: {topics: [sensors]}
url: https://lake.s3.us-east-1.amazonaws.com
user: ${env:ACCESS_KEY}
secret: ${env:SECRET_KEY}
path: ${topic}/day=%Y-%m-%d
fields: {at: "${timestamp}"}
columns: id, n long, t double, at timestamp
