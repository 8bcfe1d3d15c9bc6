# The orders that an API has behind the last one that was seen.
name: http-source
type: http-source
to: {topic: orders}
url: https://shop.example.com
path: /orders?after=$cursor
token: ${env:TOKEN}
split: list
list: ${payload.orders}
cursor: ${payload.n}
first_cursor: "-1"
key: ${payload.id}
interval: 30s
