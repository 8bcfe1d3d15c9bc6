# Braid's settings. Nothing has to be set; below is what people change first, ready to have its '#' taken away.
#
#   braid settings reference                              all of them
#   braid serve --config /etc/braid/braid.yaml --check    looks for mistakes
#   systemctl restart braid                               puts changes in force
#
# Everybody on this machine can read this file. A secret goes into a file of its own that only the group braid reads:
#   install -m 640 -g braid /dev/null /etc/braid/admin-password

storage.path: /var/lib/braid

# Braid listens on loopback only. With an address that other machines reach every client has to log in.
#listeners.mqtt.bind: 0.0.0.0
#listeners.kafka.bind: 0.0.0.0
#listeners.amqp.bind: 0.0.0.0
# The page, the admin API and /metrics, on port 8080.
#listeners.http.bind: 0.0.0.0

# Of the user admin. Without it the first start that needs one makes one up, and shows it once: `journalctl -u braid`.
#security.admin_password: ${file:/etc/braid/admin-password}

# Behind NAT or a proxy: where Kafka's clients find this node.
#kafka.advertised: broker.example.org:9092

# These two open a TLS port beside each plain one. Renewed files are taken without a restart.
#tls.certificate: /etc/braid/broker.pem
#tls.key: /etc/braid/broker.key

# How long topics keep their records, unless they say otherwise.
#topic_defaults.retention: 7d

# What all clients together may make the broker hold; half of the machine's memory, or of MemoryMax, unless it is set.
#limits.memory_budget_bytes: 4GiB

# A cluster: the same seeds and secret on each node, and an id of its own.
#node.id: 1
#cluster.seeds: a.example.org:7400,b.example.org:7400,c.example.org:7400
#cluster.secret: ${file:/etc/braid/secret}

#log.level: info
