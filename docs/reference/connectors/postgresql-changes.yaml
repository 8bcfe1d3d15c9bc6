# The rows of two tables and then their changes, into a topic for each: shop.public.customers, shop.public.payments.
# The server needs wal_level = logical, and the user REPLICATION.
name: shop
type: postgresql-changes
to:
  topic: shop.${topic}
host: db.example.com
database: shop
user: braid
password: ${env:DB_PASSWORD}
slot: braid
publication: braid
tables: [customers, payments]
