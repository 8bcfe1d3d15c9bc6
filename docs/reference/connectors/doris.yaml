# A row for each reading, by way of a frontend.
name: doris
type: doris
from: {topics: [sensors]}
url: http://doris.example.com:8030
user: braid
password: ${env:PASSWORD}
database: plant
table: readings
