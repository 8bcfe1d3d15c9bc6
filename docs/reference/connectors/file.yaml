# A line for each reading, in files of 64 MiB. It needs the setting extensions.connect.files.
name: file
type: file
from: {topics: [sensors]}
directory: out
value: ${key} ${payload.n} ${payload.t}
rotate: 64MiB
