# JSON lines, in a folder for each day. It needs the setting extensions.connect.files.
name: jsonl
type: jsonl
from: {topics: [sensors]}
directory: out
path: ${topic}/%Y-%m-%d
compression: gzip
