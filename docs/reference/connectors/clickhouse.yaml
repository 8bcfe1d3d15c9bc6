# A row for each reading: members go to the columns of their names.
name: clickhouse
type: clickhouse
from: {topics: [sensors]}
url: http://clickhouse.example.com:8123
user: default
password: ${env:PASSWORD}
table: readings
