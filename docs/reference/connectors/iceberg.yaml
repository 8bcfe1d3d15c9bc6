# An Iceberg table in S3, which the admin port's catalog shows as braid.readings.
name: readings
type: iceberg
from: {topics: [sensors]}
store: s3
url: https://lake.s3.us-east-1.amazonaws.com
user: ${env:ACCESS_KEY}
secret: ${env:SECRET_KEY}
partition: hour
columns: t double
