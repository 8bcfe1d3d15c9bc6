# CSV in a bucket of R2.
name: r2
type: r2
from: {topics: [sensors]}
url: https://ACCOUNT.r2.cloudflarestorage.com/lake
user: ${env:ACCESS_KEY}
secret: ${env:SECRET_KEY}
format: csv
columns: id, n long, t double
