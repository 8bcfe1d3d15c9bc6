// Braid, Apache-2.0.
#include "actors/admin/openapi/calls.hpp"

#include <algorithm>
#include <utility>

#include "actors/admin/openapi/shapes.hpp"

namespace braid {
namespace {

constexpr NamedShape kNamedShapes[] = {
    {"Problem", "{type:text title:text status:int code:text detail:text hint?:text}",
     "An error as in RFC 9457. Programs should use the code"},
    {"RabbitmqError", "{error:text reason:text}", "An error of the RabbitMQ-compatible API"},
    {"RegistryError", "{error_code:int message:text}", "An error of the Schema Registry"},
    {"IcebergError", "{error:{message:text type:text code:int}}", "An error of the Iceberg REST catalog"},
    {"Events", "text",
     "Server-sent events. The first is ready. Unnamed events carry a Message or a Step, and list carries a whole page. "
     "The others are dropped {messages}, caught_up {scanned}, and problem, which ends the stream"},
    {"Step",
     "{time:int step:'receive'|'append'|'deliver'|'acknowledge' protocol:text|null destination:text routing_key?:text "
     "partition?:int offset?:int messages:int outcome?:'accepted'|'rejected'|'requeued' client?:text client_id?:text "
     "peer?:text}",
     "One step of a message or batch through the broker"},
    {"Paging", "{limit?:int(1..1000) after?:text search?:text prefix?:text}", "The parameters of a list"},
    {"Partial", "{unanswered_nodes?:[int]}", "The nodes that did not answer, and whose parts are missing"},
    {"Page", "{total:int next?:text ..Partial}",
     "The number of matches, and the cursor of the next page if there is one"},
    {"Picking", "{where?:text contains?:text name?:text header?:text max_value_bytes?:int(0..16777216)}",
     "The parameters that filter messages"},
    {"Listing",
     "{columns?:text sort?:text sort_reverse?:bool page?:int(1..1000000000) page_size?:int(1..500) name?:text "
     "use_regex?:bool}",
     "The parameters of RabbitMQ's lists"},
    {"ListingPage",
     "{items:[object] filtered_count:int item_count:int page:int page_count:int page_size:int total_count:int}",
     "One page of a RabbitMQ-compatible list"},
    {"Level", "'trace'|'debug'|'info'|'warn'|'error'|'off'", "The minimum level that is logged"},
    {"Levels", "{node:int level:Level components:map(Level)}",
     "The default log level, and the levels of individual components"},
    {"Encoding", "'text'|'base64'", "How bytes are encoded"},
    {"Header", "{name:text value:text|null encoding?:Encoding}", "A message header"},
    {"Message",
     "{protocol:'mqtt'|'kafka'|'amqp'|null timestamp:int|null key:text|null key_encoding:Encoding value:text|null "
     "value_encoding:Encoding value_bytes:int truncated:bool headers:[Header] topic?:text partition?:int offset?:int "
     "name?:text qos?:int retain?:bool exchange?:text routing_key?:text properties?:object encoded_properties?:text "
     "id?:text redelivered?:bool "
     "deliveries?:int death?:{queue:text reason:text count:int exchange:text routing_key:text time:int} "
     "decoded?:{schema_id?:int schema_type?:text json?:text error?:text}}",
     "A message from any topic or queue, with the fields that its origin provides. decoded: the value decoded by its "
     "schema"},
    {"Topic",
     "{name:text id:text partitions:int internal:bool config:map(text) records?:int bytes?:int appended?:int "
     "can_delete?:text}",
     "A topic. config: the settings that were set on it. appended: the total number of records ever written. "
     "can_delete: how the change that was asked for can delete records"},
    {"Group",
     "{name:text kind:'classic'|'consumer'|'share'|'streams' protocol_type:text state:text members:int topics:[text] "
     "lag:int|null lag_seconds:number|null last_commit:int|null}",
     "A group. lag_seconds: the age of its oldest unread batch"},
    {"Client",
     "{id:text node:int protocol:'mqtt'|'kafka'|'amqp'|'rocketmq' "
     "client_id:text user:text tenant:text peer:text encrypted:bool "
     "connected_at:int unsent_bytes:int version?:text software?:text vhost?:text keep_alive_seconds?:int "
     "subscriptions?:int waiting?:int in_flight?:int dropped?:int channels?:int consumers?:int session?:bool "
     "late_ms?:int}",
     "A connection"},
    {"Session",
     "{client_id:text tenant:text connected:bool client:text|null expiry_seconds:int|null away_since:int|null "
     "subscriptions:int waiting:int will:bool shard:int}",
     "A persistent MQTT session. An expiry of null means never. waiting: unacknowledged messages"},
    {"Queue",
     "{name:text vhost:text type:'classic'|'quorum'|'stream' durable:bool auto_delete:bool exclusive:bool "
     "arguments:object effective_policy_definition:object node:text state:text messages?:int messages_ready?:int "
     "messages_unacknowledged?:int message_bytes_ready?:int consumers?:int arrived?:int message_bytes?:int "
     "messages_details?:{rate:number} messages_ready_details?:{rate:number} "
     "messages_unacknowledged_details?:{rate:number} policy?:text operator_policy?:text message_stats?:{publish:int "
     "publish_details:{rate:number} deliver_get:int "
     "deliver_get_details:{rate:number} redeliver:int redeliver_details:{rate:number} ack:int "
     "ack_details:{rate:number}} "
     "dead_letter_exchange?:text topic?:text}",
     "A queue. arrived: the total number of messages ever received. A stream's messages are those of its topic. "
     "A queue in the state down has no counts"},
    {"LinkDefinition",
     "{name?:text to:text user?:text password?:text site?:text ca?:text certificate?:text key?:text proxy?:text "
     "proxy_user?:text proxy_password?:text start?:'earliest'|'latest' retained?:bool "
     "push?:[text] pull?:[text] live?:[text] prefix?:text rename?:map(text) priority?:map(int) rate?:text "
     "latest_first?:bool free_forwarded?:bool keep_alive?:text max_lag?:text paused?:bool}",
     "What defines a link. The passwords and the key are never shown, and are kept if a change omits them"},
    {"Lag",
     "{lag_records:int|null lag_bytes:int|null lag_seconds:int|null lost:int rejected:int resets:int error:text|null}",
     "What a link has yet to forward, or null while that is unknown. lost: deleted before it was sent. rejected: "
     "refused by a hook or a schema. "
     "resets: how often a source partition was found recreated or restored"},
    {"MirrorSource",
     "{from:text user?:text password?:text mechanism?:text token_url?:text scope?:text token_file?:text region?:text "
     "credentials?:text credentials_url?:text identity?:text ca?:text certificate?:text key?:text groups?:text "
     "registry?:text "
     "registry_user?:text registry_password?:text acls?:bool schemas?:bool deletions?:bool interval?:text "
     "max_lag?:text name?:text}",
     "Where a mirror copies from, and what. No answer has the passwords"},
    {"Mirror",
     "{name:text state:'connecting'|'following'|'retrying'|'stopped'|'promoted' error:text|null node:int "
     "problems:[text] has_whole_transactions:bool "
     "is_listing:bool verification:{state:'running'|'finished'|'failed' error?:text topics?:int records?:int "
     "differences?:[text]}|null lag_records:int|null "
     "newest_record_age_seconds:int|null groups:int last_contact:int|null last_sync:int|null time:int "
     "topics:[{name:text state:text error:text|null lag_records:int|null newest_record_age_seconds:int|null "
     "missing_records:int|null aborted_transactions:int ends:[int] source_id:text}] definition:{topics:text "
     "..MirrorSource}}",
     "A mirror. last_sync: the settings, schemas, ACLs and group offsets of that moment have all been copied. "
     "problems: what is not copied. is_listing: a promotion has yet to list the source's topics. A lag is null while "
     "it is unknown. has_whole_transactions: a failover would split no transaction"},
    {"Link",
     "{name:text state:'connecting'|'connected'|'paused' error:text|null node:int site:text|null "
     "last_contact:int|null clock_skew_ms:int|null "
     "sent_bytes:int received_bytes:int live_dropped:int push:Lag pull:Lag "
     "topics:[{topic:text direction:'push'|'pull' remote_topic:text ..Lag}] definition:LinkDefinition}",
     "A link from this cluster to another. clock_skew_ms: how far the other side's clock is ahead"},
    {"Bridge",
     "{name:text state:'starting'|'connecting'|'connected' error:text|null node:int last_contact:int|null "
     "definition:{name:text address:text}}",
     "A bridge to another MQTT broker"},
    {"Site",
     "{site:text tenant:text connected:bool user:text address:text cluster_id:text link:text last_contact:int push:Lag "
     "pull:Lag clock_skew_ms:int|null}",
     "An edge that links to this cluster, as it has last reported"},
    {"Exchange",
     "{name:text vhost:text type:text durable:bool auto_delete:bool internal:bool arguments:object bindings:int}",
     "An exchange. In paths, the default exchange is amq.default"},
    {"Binding",
     "{source:text vhost:text destination:text destination_type:'queue'|'exchange' routing_key:text arguments:object "
     "properties_key:text}",
     "A binding. The properties key identifies it among those with the same source and destination"},
    {"Traffic",
     "{port:int|null listeners:[{name:text port:int|null tls:bool}] connections:int messages_in:int messages_out:int "
     "bytes_in:int bytes_out:int}",
     "A protocol's traffic since the node started"},
    {"Health", "{status:'ok'|'unhealthy' problems?:[text] checks?:[{name:text status:text problems?:[text]}]}",
     "The node's health. Only users who may describe the cluster see the problems"},
    {"Node",
     "{roles:[text] rack:text version:int drain:text id:int address:text role:text state:text has_messages:bool "
     "shards:text keeps:int|null leads:int|null catalog_index:int|null note:text}",
     "A node of the cluster"},
    {"Extension",
     "{name:text state:text runs:[text] from:text about:text why:text supervision:'restart'|'stop' restarts:int "
     "dead_letters:int settings:[{setting:text value:text says:text}]}",
     "An extension of a node"},
    {"Settings", "{settings:[{setting:text value:any from:'cluster'|'node'}]}", "The shared settings"},
    {"User",
     "{name:text roles:[text] tenant:text password:'none'|'set'|'imported' token:bool secret_key:bool disabled:bool}",
     "A user, without secrets"},
    {"Usage", "{user?:text tenant:text used:object limits:object refusals:int}",
     "What a tenant or a user uses, and its limits, by resource. Refusals are counted since this node started"},
    {"Rule", "{effect:'allow'|'deny' subject:text verb:text resource:text from?:text vhost?:text exchange?:text}",
     "An ACL"},
};

constexpr std::pair<std::string_view, std::string_view> kMeanings[] = {
    {"after", "The cursor: the value of next in the previous page"},
    {"keep_connections", "Connections that were opened with the previous password, token or key stay open"},
    {"limit", "Maximum number of items"},
    {"search", "Text that the name must contain, in upper or lower case"},
    {"prefix", "A prefix of the name"},
    {"seconds", "How far back the history goes (default 3600)"},
    {"stats", "Include record counts and sizes"},
    {"figures", "An older name for stats"},
    {"sort",
     "The sort order. A list that is sorted by a number is descending and has one page, except in the "
     "RabbitMQ-compatible API"},
    {"from", "A position (start, end, an offset, -N, +N, @ and a time). For an ACL, an address range"},
    {"before", "A position: start, end, an offset, -N from the end, +N from the start, @ and a time"},
    {"to", "For a seek, a position, where -N and +N count from the committed offset. For a redrive, a queue"},
    {"offsets",
     "In place of a position: the list that a dry run has returned. The response is 412 if it is out of date"},
    {"until", "The value that a dry run has returned. Messages that have arrived since then stay"},
    {"encoded_properties", "AMQP's property list in base64, which keeps each header's type and bytes"},
    {"where", "Only messages that match this SQL condition, such as payload.t > 30"},
    {"contains", "Only messages with this text in their key, name, value or headers"},
    {"header", "Only messages with the header NAME, or NAME=VALUE"},
    {"max_value_bytes", "Longer values are truncated. The default is 65536"},
    {"under", "The MQTT topic whose children are listed. The default is the first level"},
    {"dry_run", "Reports what would happen, without changing anything"},
    {"ids", "Message IDs, as the queue's message list shows them. The default is all ready messages"},
    {"columns", "The comma-separated fields to return"},
    {"unless", "A SHA-256 in hexadecimal. If the block matches it, the response is 204"},
    {"verbose", "Lists all checks"},
};

constexpr std::string_view kTaggedPaths[] = {
    "/api/v1/topics/*", "/api/v1/settings",  "/api/v1/users/*",           "/api/v1/rules",
    "/api/vhosts/*",    "/api/policies/*/*", "/api/operator-policies/*/*"};

constexpr CallText kNodeCalls[] = {
    {"GET /.well-known/oauth-protected-resource /.well-known/oauth-protected-resource/mcp",
     "The issuers of the tokens that the MCP endpoint accepts",
     "{resource:text resource_name:text authorization_servers:[text] bearer_methods_supported:[text]}"},
    {"GET /api/v1/overview", "The totals of the cluster, and the health, memory and disk of the node that answers",
     "{version:text cluster_id:text node:int time:int uptime_seconds:int healthy:bool problems:[text] "
     "damaged_ranges:int "
     "memory:{used_bytes:int budget_bytes:int} disk:{stored_bytes:int free_bytes:int|null size_bytes:int|null} "
     "counts:{topics:int "
     "queues:int exchanges:int vhosts:int sessions:int subscriptions:int retained:int} protocols:{mqtt:Traffic "
     "kafka:Traffic amqp:Traffic rocketmq?:Traffic} ..Partial}"},
    {"GET /api/v1/history", "Up to 24 hours of figures of the cluster, its nodes, or its busiest resources",
     "{start:int step_seconds:number units:map(text) items:[{name:text vhost?:text series:map([number|null])}] "
     "..Partial}",
     "{scope?:'cluster'|'nodes'|'topics'|'queues'|'groups'|'connectors' name?:text vhost?:text "
     "seconds?:int(1..86400) limit?:int(1..200)}"},
    {"GET /livez", "Liveness: whether the event loops are running", "Health", "{verbose?:text}", "", "200 503"},
    {"GET /readyz", "Readiness: whether the node accepts clients", "Health", "{verbose?:text in_sync?:text}", "",
     "200 503"},
    {"GET /healthz", "Health: whether anything needs an operator's attention", "Health", "{verbose?:text}", "",
     "200 503"},
    {"POST /api/v1/health/accept", "Accepts the loss of all data that is known to be damaged", "{accepted:int}"},
    {"GET /metrics", "The node's metrics, for Prometheus", "figures"},
    {"GET /metrics/detail", "Metrics of each partition, group, queue or tenant", "figures",
     "{topic?:text group?:text queue?:text vhost?:text tenant?:text}"},
    {"GET /metrics/compat", "Metrics under the names that dashboards for other brokers use", "figures",
     "{as:'kafka_exporter'|'rabbitmq'}"},
    {"GET /api/openapi.json", "This OpenAPI description", "object"},
};

constexpr CallText kTopicsCalls[] = {
    {"GET /api/v1/topics", "A page of topics, by name", "{topics:[Topic] ..Page}",
     "{limit?:int(1..10000) after?:text search?:text prefix?:text stats?:bool figures?:bool internal?:bool}"},
    {"POST /api/v1/topics", "Creates a topic", "Topic", "",
     "{name:text partitions?:int(1..2147483647) config?:map(text|int)}", "201"},
    {"GET /api/v1/topics/{topic}", "A topic, its partitions and its settings",
     "{topic:Topic partitions:[{partition:int log_start:int|null end:int|null bytes:int|null shard:int leader:int "
     "replicas:[int] in_sync:[int]}] settings:map({value:text default:bool})}"},
    {"PATCH /api/v1/topics/{topic}", "Changes a topic's settings, or adds partitions", "Topic", "",
     "{config?:map(text|int|null) partitions?:int(1..2147483647) dry_run?:bool}"},
    {"DELETE /api/v1/topics/{topic}", "Deletes a topic and its messages", "{deleted:text}"},
    {"POST /api/v1/topics/{topic}/trim", "Deletes a topic's records before a position",
     "{partitions:[{partition:int from:int to:int topic_id:text}] records:int applied:bool}", "",
     "{before?:text partitions?:[int(0..)] offsets?:[{partition:int(0..) to:int(0..) from?:int topic_id?:text}] "
     "dry_run?:bool}"},
    {"GET /api/v1/topics/{topic}/messages", "A page of a topic's messages, oldest first",
     "{messages:[Message] next:text at_end:bool scanned:int}",
     "{from?:text after?:text partition?:int(0..) limit?:int(1..1000) ..Picking}"},
    {"GET /api/v1/topics/{topic}/tail", "A live stream of a topic's messages", "events",
     "{from?:text after?:text partition?:int(0..) limit?:int(1..) ..Picking}"},
    {"POST /api/v1/topics/{topic}/stream-tokens", "Issues a token that allows reading one stream for a short time",
     "{token:text expires:int}", "", "{key:text seconds?:int(1..2592000)}", "201"},
    {"POST /api/v1/topics/{topic}/messages", "Produces a message", "{topic:text partition:int offset:int}", "",
     "{value:text|null value_encoding?:Encoding key?:text|null key_encoding?:Encoding headers?:[Header] "
     "partition?:int(0..)}",
     "201"},
};

constexpr CallText kGroupsCalls[] = {
    {"GET /api/v1/groups", "A page of groups, with their lag", "{groups:[Group] ..Page}",
     "{..Paging topic?:text sort?:'name'|'lag'}"},
    {"GET /api/v1/groups/{group}", "A group, its members and its offsets",
     "{group:Group shard?:int members:[{id:text instance:text|null client_id:text host:text assigned:map([int])}] "
     "offsets:[{topic:text partition:int committed:int|null end:int lag:int lag_seconds:number member:text|null}] "
     "..Partial}"},
    {"POST /api/v1/groups/{group}/seek", "Moves the offsets of a group without members to a position",
     "{offsets:[{topic:text topic_id:text partition:int from:int|null to:int lag:int}] applied:bool}", "",
     "{to?:text topic?:text partitions?:[int(0..)] offsets?:[{topic:text partition:int(0..) to:int(0..) from?:int|null "
     "topic_id?:text lag?:int}] dry_run?:bool}"},
    {"DELETE /api/v1/groups/{group}", "Deletes a group without members", "{deleted:text}"},
};

constexpr CallText kMqttCalls[] = {
    {"GET /api/v1/mqtt/storage", "The topic that stores the messages of an MQTT topic", "{topic:text|null}",
     "{name?:text}"},
    {"GET /api/v1/mqtt/names", "The next level of the tree of MQTT topics with retained messages",
     "{names:[{name:text level:text retained:bool below:int}] complete:bool ..Page}", "{under?:text ..Paging}"},
    {"GET /api/v1/mqtt/retained", "A page of retained messages, in no order", "{messages:[Message] next?:text}",
     "{limit?:int(1..1000) after?:text ..Picking}"},
    {"GET /api/v1/mqtt/tail", "A live stream of the messages that a subscriber would receive", "events",
     "{limit?:int(1..) ..Picking}"},
    {"POST /api/v1/mqtt/messages", "Publishes a message", "{name:text topic:text|null reached:bool}", "",
     "{name:text value:text value_encoding?:Encoding headers?:[Header] qos?:int(0..2) retain?:bool}", "201"},
    {"GET /api/v1/sessions", "A page of persistent sessions", "{sessions:[Session] ..Page}",
     "{..Paging connected?:bool}"},
    {"GET /api/v1/sessions/{client_id}", "A session and its subscriptions",
     "{..Session filters:[{filter:text qos:int}]}", "{tenant?:text}"},
    {"DELETE /api/v1/sessions/{client_id}", "Deletes a session, and closes its connection", "{deleted:text}",
     "{tenant?:text}"},
};

constexpr const char* kClientPage = "{clients:[Client] ..Page}";
constexpr const char* kClientQuery =
    "{..Paging protocol?:'mqtt'|'kafka'|'amqp'|'rocketmq' sort?:'id'|'unsent' slow?:bool}";
constexpr const char* kClientDetails = "{..Client reads:[text] sends?:[{link:text address:text credit:int}]}";
constexpr CallText kClientsCalls[] = {
    {"GET /api/v1/clients", "A page of connections; in a cluster, those of all nodes", kClientPage, kClientQuery},
    {"GET /api/v1/clients/{id}", "A connection, the filters or queues that it reads, and the links that it sends on",
     kClientDetails},
    {"DELETE /api/v1/clients/{id}", "Closes a connection", "{kicked:text}"},
    {"GET /api/v1/nodes/self/clients",
     "A page of the connections that the queried node serves itself, such as Kafka connections", kClientPage,
     kClientQuery},
    {"GET /api/v1/nodes/self/clients/{id}", "A connection of the queried node", kClientDetails},
    {"DELETE /api/v1/nodes/self/clients/{id}", "Closes a connection of the queried node", "{kicked:text}"},
};

constexpr CallText kQueuesCalls[] = {
    {"GET /api/v1/queues", "A page of queues", "{queues:[Queue] ..Page}",
     "{..Paging vhost?:text sort?:'name'|'messages'}"},
    {"GET /api/v1/queues/{vhost}/{queue}/messages", "A page of a queue's ready messages, without removing them",
     "{messages:[Message] next?:text}", "{limit?:int(1..1000) after?:text ..Picking}"},
    {"GET /api/v1/queues/{vhost}/{queue}/tail", "A live stream of the messages that arrive in a queue", "events",
     "{limit?:int(1..) ..Picking}"},
    {"POST /api/v1/queues/{vhost}/{queue}/redrive",
     "Sends dead letters back to their original queues, or all messages to one queue",
     "{moved:int skipped:int to:map(int) more:bool applied:bool until:text}", "",
     "{ids?:[text] to?:text until?:text limit?:int(1..) dry_run?:bool}"},
    {"GET /api/v1/exchanges", "A page of exchanges", "{exchanges:[Exchange] ..Page}", "{..Paging vhost?:text}"},
    {"GET /api/v1/bindings", "A page of bindings", "{bindings:[Binding] ..Page}",
     "{..Paging vhost?:text source?:text destination?:text}"},
    {"GET /api/v1/vhosts", "A page of virtual hosts", "{vhosts:[object] ..Page}", "{..Paging}"},
    {"GET /api/v1/policies", "A page of policies, or of operator policies", "{policies:[object] ..Page}",
     "{..Paging vhost?:text operator?:bool}"},
};

constexpr CallText kClusterCalls[] = {
    {"GET /api/v1/cluster", "The cluster's status",
     "{cluster_id:text state:text version:int to_upgrade:[int] wished:[int] asked:int leader:int|null term:int|null "
     "service_host:int|null leaders_to_move:int replica_sets_to_move:int has_majority:bool nodes:[Node] "
     "problems:[text] own_problems:[text] "
     "differences:[text]}"},
    {"GET /api/v1/nodes", "The cluster's nodes", "{nodes:[Node]}"},
    {"GET /api/v1/nodes/{node}", "A node, by its ID or as self", "Node"},
    {"DELETE /api/v1/nodes/{node}", "Removes a node from the cluster", "{removed:int}", "{force?:bool}"},
    {"PUT /api/v1/nodes/{node}/drain", "Starts draining a node", "{draining:int}"},
    {"DELETE /api/v1/nodes/{node}/drain", "Returns a drained node to service", "{undrained:int}"},
    {"PUT /api/v1/cluster/replicas", "Starts moving all partitions and queues to these nodes", "{wished:[int]}", "",
     "{nodes:[int(0..2147483647)]}"},
    {"DELETE /api/v1/cluster/replicas", "Restores automatic placement", "{wished:[int]}"},
    {"PUT /api/v1/cluster/leader", "Moves the leadership of shard 0 to an in-sync node", "{appointed:int}", "",
     "{node:int(0..2147483647)}"},
    {"GET /api/v1/cluster/moves", "The moves that the balancer has yet to make, or would make after a rebalance",
     "{moves:[{shard:int leader:int next_leader:int replicas:[int] next_replicas:[int]}]}", "{rebalance?:bool}"},
    {"GET /api/v1/shards", "Each shard with its leader, replicas and in-sync replicas",
     "{shards:[{shard:int kind:'state'|'topic' leader:int replicas:[int] in_sync:[int] preferred_leader:int|null}]}"},
    {"PUT /api/v1/shards/{shard}/leader", "Starts moving the leader of a shard to an in-sync replica",
     "{shard:int preferred_leader:int}", "", "{node:int(0..2147483647)}"},
    {"POST /api/v1/cluster/join-tokens", "Creates a join token for new nodes", "{token:text address:text}", "",
     "{valid_for:text host?:text}"},
    {"GET /api/v1/settings", "The shared settings", "Settings"},
    {"PATCH /api/v1/settings", "Changes shared settings atomically; null resets a setting", "Settings", "",
     "{settings:map(text|null)}"},
    {"POST /api/v1/settings/compare", "Names the given shared settings that have another value, also secret ones",
     "{differing:[text]}", "", "{settings:map(text)}"},
};

constexpr CallText kAccessCalls[] = {
    {"GET /api/v1/session", "The current user and its permissions",
     "{user:text tenant:text roles:[text] login_needed:bool authentication:'off'|'optional'|'required' "
     "may:{administer:bool administer_tenant:bool describe_cluster:bool}}"},
    {"POST /api/v1/session", "Logs in, and sets a session cookie", "{user:text}", "", "", "201"},
    {"DELETE /api/v1/session", "Logs out"},
    {"POST /api/v1/session/password",
     "Changes the password of the current user, who must authenticate with the present one", "{user:text}",
     "{keep_connections?:bool}", "{password:text}"},
    {"GET /api/v1/quotas", "A page of quotas. A name of null stands for all who have no quota of their own",
     "{quotas:[{of:map(text|null) limits:map(number)}] ..Page}", "{limit?:int(1..1000) after?:text search?:text}"},
    {"GET /api/v1/usage/tenants", "What each tenant uses", "{tenants:[Usage] ..Partial}"},
    {"GET /api/v1/usage/users", "A page of what users use", "{users:[Usage] next?:text ..Partial}",
     "{limit?:int(1..1000) after?:text tenant?:text}"},
    {"POST /api/v1/users/{user}/disconnect", "Closes a user's connections on all nodes", "{disconnected:text}"},
    {"GET /api/v1/users", "A page of users", "{users:[User] ..Page}", "{..Paging}"},
    {"GET /api/v1/users/{user}", "A user", "User"},
    {"POST /api/v1/users", "Creates a user", "User", "",
     "{name:text password?:text|null roles?:[text] tenant?:text disabled?:bool}", "201"},
    {"PATCH /api/v1/users/{user}", "Changes the given fields of a user", "User", "{keep_connections?:bool}",
     "{password?:text|null roles?:[text] tenant?:text disabled?:bool}"},
    {"DELETE /api/v1/users/{user}", "Deletes a user and its ACLs", "{deleted:text}"},
    {"POST /api/v1/users/{user}/token", "Creates a new token for a user", "{token:text}", "{keep_connections?:bool}"},
    {"DELETE /api/v1/users/{user}/token", "Revokes a user's token", "{token:null}"},
    {"POST /api/v1/users/{user}/secret-key", "Sets or generates the key with which a user signs RocketMQ requests",
     "{access_key:text secret_key:text}", "{keep_connections?:bool}", "{secret_key?:text}"},
    {"DELETE /api/v1/users/{user}/secret-key", "Revokes a user's secret key", "{access_key:text secret_key:null}"},
    {"GET /api/v1/rules", "A page of ACLs; an ACL's name is its subject, operation and resource",
     "{rules:[Rule] ..Page}", "{..Paging}"},
    {"POST /api/v1/rules", "Adds and removes ACLs atomically", "{rules:int}", "", "{add?:[Rule] remove?:[Rule]}"},
    {"POST /api/v1/rules/test", "Whether a user may perform an operation, and why", "{allowed:bool why:text}", "",
     "{user:text verb:text resource:text from?:text vhost?:text exchange?:text client_id?:text}"},
    {"GET /api/v1/mosquitto", "The ACLs as a Mosquitto ACL file", "{acl:text}"},
    {"POST /api/v1/mosquitto", "Imports Mosquitto password and ACL files", "{lines:int skipped:[text]}", "",
     "{passwords?:text acl?:text}"},
};

constexpr CallText kMirrorsCalls[] = {
    {"GET /api/v1/mirrors", "The mirrors of this cluster", "{mirrors:[Mirror]}"},
    {"POST /api/v1/mirrors", "Creates a mirror", "Mirror", "", "{topics:text ..MirrorSource}", "201"},
    {"GET /api/v1/mirrors/{mirror}", "A mirror, with the state and lag of each of its topics", "Mirror"},
    {"PUT /api/v1/mirrors/{mirror}", "Creates a mirror, or replaces its definition", "Mirror", "",
     "{topics:text ..MirrorSource}", "200 201"},
    {"DELETE /api/v1/mirrors/{mirror}", "Deletes a mirror. Topics that are not promoted stay read-only",
     "{deleted:text}"},
    {"POST /api/v1/mirrors/{mirror}/promote", "Begins to open topics for writing when nothing is left to copy",
     "Mirror", "", "{topics?:text}"},
    {"POST /api/v1/mirrors/{mirror}/failover", "Begins to open topics for writing as they are", "Mirror", "",
     "{topics?:text}"},
    {"POST /api/v1/mirrors/{mirror}/verify",
     "Begins to compare the copy with its source. The mirror's verification has the result", "Mirror"},
    {"POST /api/v1/mirrors/{mirror}/reverse",
     "Makes this cluster follow the one whose mirror of this name was promoted",
     "{topics:[{name:text copied_again:bool cut:[{partition:int from:int to:int}]}] cut:int applied:bool}", "",
     "{topics?:text cut?:int(0..) dry_run?:bool ..MirrorSource}"},
    {"POST /api/v1/batches", "The stored batches of some partitions, for another cluster's mirror", "bytes", "",
     "{positions:[{topic:text id:text partition:int(0..2147483647) offset:int(0..)}]}"},
};

constexpr CallText kLinksCalls[] = {
    {"GET /api/v1/links", "The links of this cluster", "{links:[Link]}"},
    {"POST /api/v1/links", "Creates a link, and the topics that it pushes if they are missing", "Link", "",
     "{..LinkDefinition}", "201"},
    {"GET /api/v1/links/{link}", "A link, with the lag of each of its topics", "Link"},
    {"PUT /api/v1/links/{link}", "Creates or replaces a link", "Link", "", "{..LinkDefinition}", "200 201"},
    {"DELETE /api/v1/links/{link}", "Deletes a link. Both sides keep their positions", "{deleted:text}"},
    {"POST /api/v1/links/{link}/check", "Validates a definition, and compares its secrets with the stored ones",
     "{secrets_differ:bool}", "", "{..LinkDefinition}"},
    {"POST /api/v1/links/{link}/pause", "Disconnects a link until it is resumed", "Link"},
    {"POST /api/v1/links/{link}/resume", "Resumes a paused link", "Link"},
    {"GET /api/v1/bridges", "The MQTT bridges of this cluster, which its settings define", "{bridges:[Bridge]}"},
    {"GET /api/v1/sites", "A page of the sites that link to this cluster", "{sites:[Site] ..Page}", "{..Paging}"},
    {"DELETE /api/v1/sites/{site}", "Deletes a disconnected site and its positions", "{deleted:text}",
     "{tenant?:text}"},
};

constexpr CallText kRabbitmqQueuesExchangesCalls[] = {
    {"GET /api/queues /api/queues/{vhost}", "Queues", "[Queue]|ListingPage", "{..Listing}"},
    {"GET /api/queues/{vhost}/{queue}", "A queue and its consumers",
     "{..Queue consumer_details:[object] head_message_age_seconds?:int shard?:int}", "{columns?:text}"},
    {"PUT /api/queues/{vhost}/{queue}", "Declares a queue", "", "",
     "{durable?:bool auto_delete?:bool exclusive?:bool type?:text arguments?:any}", "201 204"},
    {"DELETE /api/queues/{vhost}/{queue}", "Deletes a queue", "", "{if-empty?:bool if-unused?:bool}"},
    {"DELETE /api/queues/{vhost}/{queue}/contents", "Purges a queue"},
    {"POST /api/queues/{vhost}/{queue}/get", "Gets messages from a queue; they are removed before the response arrives",
     "[{payload:text payload_encoding:'string'|'base64' payload_bytes:int redelivered:bool exchange:text "
     "routing_key:text message_count:int properties:object}]",
     "",
     "{count:int(1..1000) ackmode:'ack_requeue_true'|'ack_requeue_false'|'reject_requeue_true'|'reject_requeue_false' "
     "encoding?:'auto'|'base64' truncate?:int(0..)}"},
    {"GET /api/exchanges /api/exchanges/{vhost}", "Exchanges", "[Exchange]|ListingPage", "{..Listing}"},
    {"GET /api/exchanges/{vhost}/{exchange}", "An exchange", "Exchange", "{columns?:text}"},
    {"PUT /api/exchanges/{vhost}/{exchange}", "Declares an exchange", "", "",
     "{type:text durable?:bool auto_delete?:bool internal?:bool arguments?:any}", "201 204"},
    {"DELETE /api/exchanges/{vhost}/{exchange}", "Deletes an exchange", "", "{if-unused?:bool}"},
    {"POST /api/exchanges/{vhost}/{exchange}/publish", "Publishes a message, and waits for its confirm",
     "{routed:bool}", "",
     "{routing_key:text payload:text payload_encoding?:'string'|'base64' properties?:object|[any] "
     "encoded_properties?:text}"},
    {"GET /api/bindings /api/bindings/{vhost} /api/queues/{vhost}/{queue}/bindings "
     "/api/exchanges/{vhost}/{exchange}/bindings/source /api/exchanges/{vhost}/{exchange}/bindings/destination "
     "/api/bindings/{vhost}/e/{source}/q/{destination} /api/bindings/{vhost}/e/{source}/e/{destination}",
     "Bindings, with those of the default exchange", "[Binding]|ListingPage", "{..Listing}"},
    {"POST /api/bindings/{vhost}/e/{source}/q/{destination} /api/bindings/{vhost}/e/{source}/e/{destination}", "Binds",
     "", "", "{routing_key?:text arguments?:any}", "201"},
    {"GET /api/bindings/{vhost}/e/{source}/q/{destination}/{properties_key} "
     "/api/bindings/{vhost}/e/{source}/e/{destination}/{properties_key}",
     "A binding", "Binding", "{columns?:text}"},
    {"DELETE /api/bindings/{vhost}/e/{source}/q/{destination}/{properties_key} "
     "/api/bindings/{vhost}/e/{source}/e/{destination}/{properties_key}",
     "Unbinds"},
};

constexpr CallText kRabbitmqBrokerCalls[] = {
    {"GET /api/overview", "AMQP totals", "object", "{columns?:text}"},
    {"GET /api/cluster-name", "The cluster's id", "{name:text}"},
    {"GET /api/nodes", "The nodes, with the statistics of those that answer", "[object]|ListingPage", "{..Listing}"},
    {"GET /api/nodes/{node}", "A node", "object", "{columns?:text}"},
    {"GET /api/parameters", "Always empty: there are none", "[object]"},
    {"GET /api/feature-flags", "RabbitMQ's feature flags whose features Braid has", "[object]"},
    {"PUT /api/feature-flags/{flag}/enable", "Succeeds for a listed flag, since those are always enabled"},
    {"GET /api/global-parameters", "The cluster's id, as cluster_name and internal_cluster_id",
     "[{name:text value:text}]"},
    {"GET /api/global-parameters/{parameter}", "One of the two", "{name:text value:text}"},
    {"GET /api/health/checks/port-listener/{port} /api/health/checks/protocol-listener/{protocol}",
     "Whether this node has such a listener", "object", "", "", "200 503"},
    {"GET /api/health/checks/certificate-expiration/{within}/{unit}",
     "Fails if a certificate or revocation list expires within so many days, weeks, months or years",
     "{status:text reason?:text}", "", "", "200 503"},
    {"GET /api/health/checks/node-is-quorum-critical", "Fails if the cluster would lose a majority without this node",
     "{status:text reason?:text}", "", "", "200 503"},
    {"GET /api/health/checks/is-in-service /api/health/checks/ready-to-serve-clients",
     "Whether this node is ready and not drained", "{status:text reason?:text}", "", "", "200 503"},
    {"GET /api/vhost-limits /api/vhost-limits/{vhost}", "The limits of virtual hosts", "[{vhost:text value:object}]"},
    {"PUT /api/vhost-limits/{vhost}/{limit}", "Sets max-connections or max-queues", "", "", "{value:int}"},
    {"DELETE /api/vhost-limits/{vhost}/{limit}", "Removes a limit of a virtual host"},
    {"GET /api/user-limits /api/user-limits/{user}", "The limits of users", "[{user:text value:object}]"},
    {"PUT /api/user-limits/{user}/{limit}", "Sets max-connections or max-channels", "", "", "{value:int}"},
    {"DELETE /api/user-limits/{user}/{limit}", "Removes a limit of a user"},
    {"GET /api/health/checks/alarms /api/health/checks/local-alarms",
     "Whether all nodes, or the queried node, have enough memory and free disk space", "{status:text reason?:text}", "",
     "", "200 503"},
    {"GET /api/health/checks/virtual-hosts /api/healthchecks/node /api/aliveness-test/{vhost}",
     "Whether this node serves its virtual hosts", "{status:text reason?:text}", "", "", "200 503"},
    {"GET /api/connections /api/vhosts/{vhost}/connections", "AMQP connections", "[object]|ListingPage", "{..Listing}"},
    {"GET /api/connections/{connection}", "A connection", "object", "{columns?:text}"},
    {"DELETE /api/connections/{connection}", "Closes a connection"},
    {"GET /api/connections/username/{user}", "A user's AMQP connections", "[object]|ListingPage", "{..Listing}"},
    {"DELETE /api/connections/username/{user}", "Closes a user's AMQP connections"},
    {"GET /api/channels /api/vhosts/{vhost}/channels /api/connections/{connection}/channels", "Channels",
     "[object]|ListingPage", "{..Listing}"},
    {"GET /api/channels/{channel}", "A channel", "object", "{columns?:text}"},
    {"GET /api/consumers /api/consumers/{vhost}", "Consumers", "[object]|ListingPage", "{..Listing}"},
    {"GET /api/vhosts", "Virtual hosts", "[object]"},
    {"GET /api/vhosts/{vhost}", "A virtual host", "object"},
    {"PUT /api/vhosts/{vhost}", "Creates or updates a virtual host", "", "",
     "{description?:text tags?:text|[text] default_queue_type?:text}", "201 204"},
    {"DELETE /api/vhosts/{vhost}", "Deletes a virtual host and everything in it"},
    {"GET /api/policies /api/policies/{vhost} /api/operator-policies /api/operator-policies/{vhost}", "Policies",
     "[object]"},
    {"GET /api/policies/{vhost}/{policy} /api/operator-policies/{vhost}/{policy}", "A policy", "object"},
    {"PUT /api/policies/{vhost}/{policy} /api/operator-policies/{vhost}/{policy}", "Sets a policy", "", "",
     "{pattern:text definition:object priority?:int apply-to?:text}", "201 204"},
    {"DELETE /api/policies/{vhost}/{policy} /api/operator-policies/{vhost}/{policy}", "Deletes the policy"},
    {"GET /api/definitions /api/definitions/{vhost}", "Exports all definitions", "object"},
    {"POST /api/definitions /api/definitions/{vhost}", "Imports definitions", "{left_out:[text]}", "", "object",
     "200 204"},
};

constexpr CallText kRabbitmqUsersCalls[] = {
    {"GET /api/whoami", "The current user", "{name:text tags:[text]}"},
    {"GET /api/users", "Users", "[object]"},
    {"GET /api/users/{user}", "A user", "object"},
    {"PUT /api/users/{user}", "Creates or updates a user", "", "",
     "{password?:text password_hash?:text hashing_algorithm?:text tags?:text|[text]}", "201 204"},
    {"DELETE /api/users/{user}", "Deletes a user"},
    {"GET /api/permissions /api/users/{user}/permissions /api/vhosts/{vhost}/permissions", "Permissions", "[object]"},
    {"GET /api/permissions/{vhost}/{user}", "A user's permissions in a virtual host", "object"},
    {"PUT /api/permissions/{vhost}/{user}", "Sets a user's permissions", "", "",
     "{configure:text write:text read:text}", "201 204"},
    {"DELETE /api/permissions/{vhost}/{user}", "Removes a user's permissions"},
    {"GET /api/topic-permissions /api/users/{user}/topic-permissions /api/vhosts/{vhost}/topic-permissions "
     "/api/topic-permissions/{vhost}/{user}",
     "Permissions for routing keys", "[object]"},
    {"PUT /api/topic-permissions/{vhost}/{user}", "Sets the routing key permissions for an exchange", "", "",
     "{exchange:text write:text read:text}", "201 204"},
    {"DELETE /api/topic-permissions/{vhost}/{user} /api/topic-permissions/{vhost}/{user}/{exchange}",
     "Removes the routing key permissions"},
};

constexpr CallText kSchemaRegistryCalls[] = {
    {"GET /subjects", "Subjects", "[text]"},
    {"POST /subjects/{subject}", "The version of a subject that has this schema", "object", "",
     "{schema:text schemaType?:text references?:[object]}"},
    {"DELETE /subjects/{subject}", "Deletes a subject", "[int]"},
    {"GET /subjects/{subject}/versions", "A subject's versions", "[int]"},
    {"POST /subjects/{subject}/versions", "Registers a schema", "object", "",
     "{schema:text schemaType?:text references?:[object]}"},
    {"GET /subjects/{subject}/versions/{version}", "A version", "object"},
    {"GET /subjects/{subject}/versions/{version}/schema /schemas/ids/{id}/schema", "A schema as it was written", "any"},
    {"DELETE /subjects/{subject}/versions/{version}", "Deletes a version", "int"},
    {"GET /subjects/{subject}/versions/{version}/referencedby", "The schemas that refer to a version", "[int]"},
    {"POST /compatibility/subjects/{subject}/versions /compatibility/subjects/{subject}/versions/{version}",
     "Whether a schema is compatible", "object", "", "{schema:text schemaType?:text references?:[object]}"},
    {"GET /schemas", "Schemas", "[object]"},
    {"GET /schemas/types", "The supported schema types", "[text]"},
    {"GET /schemas/ids/{id} /schemas/guids/{guid}", "A schema", "object"},
    {"GET /schemas/ids/{id}/subjects", "The subjects that use a schema", "[text]"},
    {"GET /schemas/ids/{id}/versions", "The versions that use a schema", "[object]"},
    {"GET /contexts", "The contexts; there is only the default one", "[text]"},
    {"GET /config /config/{subject}", "The compatibility level", "object"},
    {"PUT /config /config/{subject}", "Sets the compatibility level", "object", "", "{compatibility?:text}"},
    {"DELETE /config /config/{subject}", "Resets the compatibility level", "object"},
    {"GET /mode /mode/{subject}", "The mode, which says whether schemas can be registered", "object"},
    {"PUT /mode /mode/{subject}", "Sets the mode", "object", "", "{mode:text}"},
    {"DELETE /mode /mode/{subject}", "Resets the mode", "object"},
};

constexpr CallText kIcebergCalls[] = {
    {"GET /iceberg/v1/config", "The catalog's configuration and endpoints", "object"},
    {"GET /iceberg/v1/namespaces", "The one namespace, braid", "{namespaces:[[text]]}"},
    {"GET /iceberg/v1/namespaces/{namespace}", "A namespace", "object"},
    {"GET /iceberg/v1/namespaces/{namespace}/tables", "The tables whose topics the user may read",
     "{identifiers:[{namespace:[text] name:text}]}"},
    {"GET /iceberg/v1/namespaces/{namespace}/tables/{table}", "A table's current metadata", "object"},
};

constexpr CallText kUpkeepCalls[] = {
    {"GET /api/v1/ports", "This node's open ports by protocol; the names of TLS ports end in _tls", "map(int)"},
    {"POST /api/v1/doctor", "Checks the node's machine for common problems",
     "{time:int findings:[{check:text verdict:'ok'|'warning'|'problem' finding:text}]}"},
    {"GET /api/v1/node/settings", "The node's effective settings, without secrets",
     "{settings:[{setting:text value:text default:bool}]}"},
    {"GET /api/v1/log", "The node's log levels", "Levels"},
    {"PATCH /api/v1/log", "Changes log levels until the next restart; null resets a component", "Levels", "",
     "{level?:Level components?:map(Level|null)}"},
    {"GET /api/v1/log/lines", "The last lines of the node's log", "figures"},
    {"GET /api/v1/extensions", "The extensions of this node", "{interface:int extensions:[Extension]}"},
    {"POST /api/v1/extensions/{extension}/restart", "Restarts an extension on this node, and keeps its state",
     "Extension"},
    {"POST /api/v1/extensions/{extension}/reload",
     "Loads an extension's file and settings again on this node, and keeps its state", "Extension"},
    {"GET /api/v1/trace", "Explains what would become of a message to an MQTT topic, a topic or an exchange",
     "{name:text verdict:text steps:[{kind:text name:text gets:bool why:text}] complete:bool ..Partial}",
     "{name?:text topic?:text exchange?:text routing_key?:text vhost?:text as?:text payload?:text}"},
    {"GET /api/v1/trace/steps", "A live trace of messages through the broker", "events",
     "{name?:text client_id?:text}"},
    {"POST /api/v1/backups", "Starts a backup of the node or the whole cluster, and ends any earlier backup",
     "{id:text cluster_id:text version:text time:int catalog_index:int block_bytes:int files:[{name:text bytes:int "
     "changed_ns?:int}]}",
     "", "", "201"},
    {"GET /api/v1/backups/{backup}/{file}/{block}", "A block of a backup file, counted from 0", "bytes",
     "{unless?:text}", "", "200 204"},
    {"DELETE /api/v1/backups/{backup}", "Ends a backup, and releases its files"},
    {"GET /api/v1/storage", "Each topic's use of object stores, and the projected requests per month",
     "{stores:[{name:text failures:int problem:text|null}] topics:[{name:text|null objects:int stored_bytes:int "
     "waiting_bytes:int monthly_writes:int monthly_reads:int monthly_put_bytes:int monthly_got_bytes:int}] "
     "cache_bytes:int loose_objects:int}"},
    {"POST /api/v1/storage/check",
     "Compares the manifests with the object stores, and optionally repairs the differences",
     "{objects:int bytes:int found:int mended:bool findings:[{problem:'missing'|'wrong_size'|'unlisted'|'stray'|"
     "'unreadable'|'damaged_manifest'|'unfinished_restore'|'copy_of_a_cluster' "
     "topic:text partition:int first:int end:int remedy:text store:text key:text}]}",
     "", "{repair?:bool mend?:bool}"},
    {"POST /api/v1/storage/restore", "Restores the topics and groups of a lost cluster from an object store",
     "{cluster_id:text folder:text restored:bool groups:int topics:[{topic:text partitions:int offsets:int objects:int "
     "bytes:int}]}",
     "", "{store:text folder?:text dry_run?:bool}"},
};

constexpr CallSection kCallSections[] = {
    {"The node", kNodeCalls},
    {"Upkeep", kUpkeepCalls},
    {"Topics", kTopicsCalls},
    {"Groups", kGroupsCalls},
    {"MQTT", kMqttCalls},
    {"Clients", kClientsCalls},
    {"Queues", kQueuesCalls},
    {"Cluster", kClusterCalls},
    {"Access", kAccessCalls},
    {"Links", kLinksCalls},
    {"Mirrors", kMirrorsCalls},
    {"RabbitMQ: queues and exchanges", kRabbitmqQueuesExchangesCalls},
    {"RabbitMQ: the broker", kRabbitmqBrokerCalls},
    {"RabbitMQ: users", kRabbitmqUsersCalls},
    {"Schema Registry", kSchemaRegistryCalls},
    {"Iceberg REST catalog", kIcebergCalls},
};

}  // namespace

std::span<const NamedShape> named_shapes() {
  return kNamedShapes;
}

std::span<const CallSection> call_sections() {
  return kCallSections;
}

bool is_paged(std::string_view method, std::string_view path) {
  const CallText* text = find_call(method, path).text;
  return text && text->answer.ends_with("..Page}");
}

bool has_entity_tag(std::string_view path) {
  return std::ranges::count(kTaggedPaths, path) != 0;
}

bool can_require_new(std::string_view method, std::string_view path) {
  constexpr std::string_view kPaths[] = {"/api/vhosts/*", "/api/policies/*/*", "/api/operator-policies/*/*",
                                         "/api/queues/*/*", "/api/exchanges/*/*"};
  return method == "PUT" ? std::ranges::count(kPaths, path) != 0 : method == "POST" && path == "/subjects/*/versions";
}

std::string_view meaning_of(std::string_view name) {
  for (const auto& [known, meaning] : kMeanings)
    if (known == name) return meaning;
  return {};
}

}  // namespace braid
