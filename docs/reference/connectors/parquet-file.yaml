# Parquet with the columns that the messages have. It needs the setting extensions.connect.files.
name: parquet-file
type: parquet-file
from: {topics: [sensors]}
directory: out
