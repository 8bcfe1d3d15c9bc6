# An event for each reading, with its device as the source.
name: splunk
type: splunk
from: {topics: [sensors]}
url: https://splunk.example.com:8088
token: ${env:TOKEN}
source: ${key}
