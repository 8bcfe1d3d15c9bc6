# JSON lines, in a folder for each day.
name: s3
type: s3
from: {topics: [sensors]}
url: https://lake.s3.eu-west-1.amazonaws.com
region: eu-west-1
user: ${env:ACCESS_KEY}
secret: ${env:SECRET_KEY}
path: ${topic}/day=%Y-%m-%d
compression: gzip
