name: a
type: postgresql
from.topics: a
table: t
url: "jdbc:postgresql://u%40x:p%2Fq@[::1]:5433/shop?sslmode=require"
