# A row for each reading. The account needs the role BigQuery Data Editor.
name: bigquery
type: bigquery
from: {topics: [sensors]}
service_account: ${env:GOOGLE_KEY}
project: plant
dataset: sensors
table: readings
