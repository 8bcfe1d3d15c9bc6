# Braid's settings. All are optional. To use one of the common settings below, remove its '#'.
#
#   braid settings reference                              lists all settings
#   braid serve --config /etc/braid/braid.yaml --check    validates this file
#   systemctl restart braid                               applies changes
#
# Everybody on this machine can read this file. A secret goes into a file of its own that only the group braid reads:
#   install -m 640 -g braid /dev/null /etc/braid/admin-password

storage.path: /var/lib/braid

# Braid listens on loopback only. If other machines can reach an address, every client must authenticate.
#listeners.mqtt.bind: 0.0.0.0
#listeners.kafka.bind: 0.0.0.0
#listeners.amqp.bind: 0.0.0.0
# The console, the admin API and /metrics, on port 8080.
#listeners.http.bind: 0.0.0.0

# The password of the user admin. By default, Braid generates one when needed and shows it once: `journalctl -u braid`.
#security.admin_password: ${file:/etc/braid/admin-password}

# Behind NAT or a proxy: the address that is advertised to Kafka clients.
#kafka.advertised: broker.example.org:9092

# These two open a TLS port beside each plain one. Renewed files are loaded without a restart.
#tls.certificate: /etc/braid/broker.pem
#tls.key: /etc/braid/broker.key

# How long topics keep their records, unless they say otherwise.
#topic_defaults.retention: 7d

# The memory budget for all clients together. The default is half of the machine's memory, or of MemoryMax.
#limits.memory_budget_bytes: 4GiB

# A cluster: the same seeds and secret on each node, and an id of its own.
#node.id: 1
#cluster.seeds: a.example.org:7400,b.example.org:7400,c.example.org:7400
#cluster.secret: ${file:/etc/braid/secret}

#log.level: info
