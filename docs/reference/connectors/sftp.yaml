# CSV for a partner, a file each minute and partition.
name: sftp
type: sftp
from: {topics: [sensors]}
url: sftp://partner.example.com
host_key: SHA256:theFingerprintThatSshKeygenShowsOfItsKey000
user: braid
password: ${env:PASSWORD}
directory: /incoming
format: csv
columns: id, n long, t double
