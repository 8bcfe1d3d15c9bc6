# Clients of all five protocols log in, each with only the ACLs that it needs. Others have a wrong password or no ACLs,
# and no node may serve them, whatever it has just been through.
login: true
nodes: [3, 3, 1]
shards: [8, 4, 2]
duration: [10s, 12s]
delay: [1ms, 2ms, 20ms]
settings:
  amqp.bare_addresses: true
  security.failed_login_delay: 200ms
vary:
  node.loops: [1, 2]
topics: {orders: 2, chat: 2, ledger: 1}
teams: [1, 2, 2]
clients:
  - - {name: shop, protocol: rocketmq, publish: orders, every: 150ms}
    - {name: kiosk, protocol: kafka, publish: orders, every: 300ms}
    - {name: packer, protocol: rocketmq, subscribe: orders, away: 4s}
    - {name: billing, protocol: kafka, subscribe: orders, group: billing}
    - {name: ticker, protocol: mqtt, subscribe: 'orders/#'}
    - {name: thief, protocol: rocketmq, subscribe: orders, denied: [password, acls]}
    - {name: forger, protocol: rocketmq, publish: orders, denied: [password, acls]}
  - - {name: model, protocol: streams, publish: chat/42, every: 100ms, away: 3s}
    - {name: phone, protocol: mqtt, publish: chat/42, qos: 2, every: 400ms}
    - {name: browser, protocol: streams, subscribe: chat/42, away: 3s}
    - {name: archive, protocol: kafka, subscribe: chat}
    - {name: spy, protocol: streams, subscribe: chat/42, denied: [password, acls]}
    - {name: prankster, protocol: mqtt, publish: chat/42, denied: [password, acls]}
  - - {name: bank, protocol: kafka, publish: ledger, transactions: true, every: 400ms, burst: 4}
    - {name: audit, protocol: rocketmq, subscribe: ledger}
    - {name: tap, protocol: amqp, subscribe: tap, exchange: amq.topic}
    - {name: mole, protocol: kafka, subscribe: ledger, denied: [password, acls]}
    - {name: listener, protocol: mqtt, subscribe: 'ledger/#', denied: [password, acls]}
  - - {name: boss, protocol: amqp, publish: jobs, every: 200ms, version: [0-9-1, '1.0']}
    - {name: worker, protocol: amqp, subscribe: jobs, version: [0-9-1, '1.0']}
    - {name: crier, protocol: amqp, publish: all, exchange: news, every: 500ms}
    - {name: east, protocol: amqp, subscribe: east, exchange: news, queue: [durable, exclusive]}
    - {name: rival, protocol: amqp, subscribe: jobs, denied: [password, acls], version: [0-9-1, '1.0']}
faults:
  - {at: [500ms, 3s, 3s], every: [1s, 2s], do: any, for: [2s, 4s]}
