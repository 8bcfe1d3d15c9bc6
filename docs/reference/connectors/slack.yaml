# A post when it is too hot.
name: slack
type: slack
from: {topics: [sensors]}
filter: payload.t > 30
webhook: ${env:SLACK_WEBHOOK}
text: ${key} has ${payload.t} degrees
