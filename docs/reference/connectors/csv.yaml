# A table for a spreadsheet. It needs the setting extensions.connect.files.
name: csv
type: csv
from: {topics: [sensors]}
directory: out
columns: id, n long, t double
