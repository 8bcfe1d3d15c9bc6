# JSON lines, with the HMAC keys of a service account.
name: gcs
type: gcs
from: {topics: [sensors]}
url: https://storage.googleapis.com/lake
user: ${env:ACCESS_KEY}
secret: ${env:SECRET_KEY}
