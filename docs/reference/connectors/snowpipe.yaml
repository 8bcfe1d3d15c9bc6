# A row for each reading, through the table's own pipe.
name: snowpipe
type: snowpipe
from: {topics: [sensors]}
url: https://org-plant.snowflakecomputing.com
user: org-plant.braid
snowflake_key: ${env:SNOWFLAKE_KEY}
database: PLANT
table: READINGS
