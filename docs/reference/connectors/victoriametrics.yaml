# The series readings_t, with the label id.
name: victoriametrics
type: victoriametrics
from: {topics: [sensors]}
url: http://victoria.example.com:8428
measurement: readings
tags: {id: "${key}"}
fields: {t: "${payload.t}"}
