# A row for each reading. It needs the setting extensions.connect.files.
name: sqlite
type: sqlite
from: {topics: [sensors]}
directory: out
file: plant.db
table: readings
columns: id, n long, t double
