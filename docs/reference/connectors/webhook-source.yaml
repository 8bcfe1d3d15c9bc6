# GitHub's events, which it posts to /in/connect/webhook-source of the admin port.
name: webhook-source
type: webhook-source
to: {topic: events}
signature: {secret: "${env:TOKEN}"}
keep_headers: x-github-event
key: ${payload.repository.name}
