# JSON lines in a bucket of your own.
name: minio
type: minio
from: {topics: [sensors]}
url: http://minio.example.com:9000/lake
user: ${env:ACCESS_KEY}
secret: ${env:SECRET_KEY}
compression: zstd
