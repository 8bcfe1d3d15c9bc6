# A row for each reading, in a table that QuestDB makes.
name: questdb
type: questdb
from: {topics: [sensors]}
url: http://questdb.example.com:9000
measurement: readings
tags: {id: "${key}"}
integers: n
