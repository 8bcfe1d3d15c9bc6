// Braid, Apache-2.0.
//
// The examples are run by a test in this order, on one broker.
#include "apps/braid/table.hpp"

#include <algorithm>

#include "apps/braid/commands.hpp"
#include "apps/braid/table_options.hpp"

namespace braid::cli {
namespace {

void insert_before(std::string_view noun, const std::vector<Command>& rows, std::vector<Command>& table) {
  const auto place = std::find_if(table.begin(), table.end(), [&](const Command& each) { return each.noun() == noun; });
  table.insert(place, rows.begin(), rows.end());
}

/// Its rows name the shared options without more ado.
struct CommandRows : SharedOptions {
  std::vector<Command> make() const;
};

std::vector<Command> CommandRows::make() const {
  constexpr bool needed = true;
  std::vector<Command> all{
      {"serve", "", serve, "Run the broker until SIGTERM or SIGINT",
       "braid serve\n"
       "braid serve --set storage.path=data --set log.level=debug\n"
       "braid serve --config braid.yaml --check",
       with(of_node, {{"--check", "Only validate the settings"}})},
      {"dev", "", dev,
       "Run a broker with temporary data\n"
       "The data is in a temporary directory, regardless of storage.path, and is deleted on exit.",
       "braid dev", of_node},
      {"demo", "", demo,
       "Run a temporary broker with sample traffic on all three protocols\n"
       "Use it to try the console and the commands.",
       "braid demo",
       with(of_node, {{"--edge", "Run an edge and a cloud instead, with a link whose line is cut and restored"}})},
      {"produce", "TOPIC [VALUE...]", produce,
       "Write records to a topic over the Kafka protocol\n"
       "Without values, each line of standard input is one record.",
       "braid produce sensors 21.5 --message-key room1 --header unit=celsius\n"
       "printf 'room1:20\\nroom2:19\\n' | braid produce sensors --separator :",
       with(sending, {{"-k, --message-key KEY", "The key of all records"},
                      {"--separator TEXT", "Split each value at this text into key and value"},
                      {"-p, --partition N", "The partition (default: chosen by key)"},
                      {"-z, --compression none|gzip|snappy|lz4|zstd", "The compression codec"}})},
      {"consume", "TOPIC", consume,
       "Print the records of a topic over the Kafka protocol\n"
       "It joins no group, and skips records of uncommitted transactions.\n"
       "A position is start, end, an offset, +N from the start, -N from the end, @-1h, or @ and milliseconds since "
       "1970.",
       "braid consume sensors -o start:end\n"
       "braid consume sensors -o @-1h:end -f '%p/%o %k %v\\n' --filter \"key = 'room1'\"\n"
       "braid consume sensors -o -1 --count 1 -o json",
       with(receiving, {{"--offset FROM[:UNTIL]",
                         "The positions to read; also as -o. Without UNTIL, it waits for more (default start)"},
                        {"-p, --partition N", "Only this partition"},
                        {"--decode", "Decode values that have a registered schema to JSON, also for --filter"},
                        lasting})},
      {"tail", "FILTER", tail,
       "Show live messages of MQTT and of topics, or of one queue, with their origin and headers\n"
       "FILTER is an MQTT filter. The records of a Braid topic appear under the topic's name.\n"
       "Messages that go only to AMQP queues are not shown, unless you name the queue with --queue.",
       "braid tail 'sensors/#'\n"
       "braid tail jobs --queue --count 1",
       with(showing, {{"--queue", "Treat FILTER as a queue name; the messages stay in the queue"}, vhost})},
      {"mqtt pub", "NAME [VALUE...]", mqtt_pub,
       "Publish messages\n"
       "Without values, each line of standard input is one message.",
       "braid mqtt pub sensors/room1/temp 21.5 --retain",
       with(sending, {qos, client_id, {"-r, --retain", "Retain the last message for future subscribers"}})},
      {"mqtt sub", "FILTER...", mqtt_sub, "Subscribe, and print the messages",
       "braid mqtt sub 'sensors/#' --count 1\n"
       "braid mqtt sub '$SYS/#' --for 200ms -o json",
       with(receiving, {qos, client_id, lasting})},
      {"mqtt retained", "[FILTER]", mqtt_retained, "Show retained messages", "braid mqtt retained 'sensors/#'",
       showing},
      {"amqp publish", "ROUTING_KEY [VALUE...]", amqp_publish,
       "Publish persistent messages, and wait for their confirms\n"
       "Without values, each line of standard input is one message. The exit code is 4 if a message is unroutable.",
       "braid amqp publish jobs 'resize 7'\n"
       "braid amqp publish jobs.new 'resize 8' --exchange events --header user=ada",
       with(sending, {{"-e, --exchange EXCHANGE", "The exchange (default: the routing key is a queue name)"}, vhost})},
      {"amqp peek", "QUEUE", amqp_peek, "Show the ready messages of a queue without removing them",
       "braid amqp peek jobs --count 10", with(showing, {vhost})},
      {"amqp get", "QUEUE", amqp_get,
       "Remove messages from a queue, and print them\n"
       "The exit code is 4 if the queue is empty.",
       "braid amqp get jobs -f '%k %v\\n'",
       with(asking, {address, format, {"-n, --count N", "Maximum number of messages (default 1)"}, vhost})},
      {"bench", "mqtt|kafka|amqp", bench,
       "Measure the throughput of one publisher and one consumer\n"
       "Messages are stored and acknowledged in a temporary topic or queue.",
       "braid bench mqtt --count 2000\n"
       "braid bench kafka --count 2000 --size 1024\n"
       "braid bench amqp --count 20 --in-flight 1",
       with(asking, {address,
                     {"-n, --count N", "Messages (default 100000)"},
                     {"--size BYTES", "Size of each message (default 100)"},
                     {"--in-flight N", "Maximum number of unacknowledged messages (default 1000)"}})},
      {"simulate",
       "SCENARIO",
       simulate,
       "Simulate a cluster in virtual time, with the load and faults of a scenario file\n"
       "It prints what each client sent and received, one JSON object per line, and then a verdict.\n"
       "The same seed gives the same output. The exit code is 1 if a guarantee was violated.\n"
       "docs/reference/simulation.md describes the file format.",
       "braid simulate --nodes 3 --seed 7 scenario.yaml\n"
       "braid simulate --seeds 1..3 --set node.loops=1 scenario.yaml",
       {{"--nodes N", "Number of nodes (default: from the file)"},
        {"--seed N", "The random seed (default 1)"},
        {"--seeds FIRST..LAST", "Run each of these seeds, and print only the verdicts"},
        {"--point N", "Run only this point of the scenario's sweep, counted from 1"},
        {"--csv FILE", "Write a row for each run, with its parameters and measures"},
        {"--plot FILE", "Write a plot of the measures as SVG"},
        {"--extension FILE...", "Load this extension on all nodes"},
        {"--set NAME=VALUE...", "Set a setting on all nodes, overriding the file"}}},
      {"topic list", "", topic_list,
       "List the topics, with their record counts and sizes\n"
       "The table leaves out the broker's internal topics. JSON, YAML and -o name include them.",
       "braid topic list\n"
       "braid topic list --stats --search sens -o yaml",
       with(listing, {search,
                      {"-a, --all", "Show internal topics in the table too"},
                      Option("--stats", "Show exact sizes in the table, and include counts and sizes in JSON and YAML")
                          .formerly("figures")})},
      {"topic create", "NAME", topic_create,
       "Create a topic\n"
       "Replication is cluster-wide: the setting cluster.replicas applies to all topics.",
       "braid topic create orders --partitions 6 --config retention.ms=3600000",
       with(asking, {{"-p, --partitions N", "Number of partitions (default: kafka.default_partitions)"},
                     {"--config NAME=VALUE...", "A topic setting, by its Kafka name"}})},
      {"topic describe", "TOPIC", topic_describe, "Show a topic's partitions, and the settings that it overrides",
       "braid topic describe sensors",
       with(asking, {{"-a, --all", "Show all settings, also those with their defaults"}})},
      {"topic partitions", "TOPIC", topic_partitions, "List a topic's partitions", "braid topic partitions sensors",
       listing},
      {"topic alter", "TOPIC", topic_alter, "Change a topic's settings, or add partitions",
       "braid topic alter orders --partitions 8 --config durability=os --reset retention.ms",
       with(asking, {{"-p, --partitions N", "The new total number of partitions"},
                     {"--config NAME=VALUE...", "A topic setting, by its Kafka name"},
                     {"--reset NAME...", "Reset this setting to its default"},
                     dry_run})},
      {"topic trim", "TOPIC", topic_trim,
       "Delete the oldest records of a topic\n"
       "Positions are written as for `braid consume`.",
       "braid topic trim sensors --before @-7d --dry-run\n"
       "braid topic trim orders --before end --partition 0",
       with(destroying, {{"--before POSITION", "The first record to keep", needed}, partitions, dry_run})},
      {"topic delete", "TOPIC", topic_delete, "Delete a topic and all its records", "braid topic delete orders",
       destroying},
      {"group list", "", group_list, "List the groups and their lag", "braid group list --topic sensors",
       with(listing, {search, {"--topic TOPIC", "Only groups that read this topic"}})},
      {"group describe", "GROUP", group_describe, "Show a group's members and offsets", "braid group describe billing",
       asking},
      {"group seek", "GROUP", group_seek,
       "Move the offsets of a group that has no members\n"
       "Positions are written as for `braid consume`, but +N and -N count from the committed offset.",
       "braid group seek billing --to @-1h --dry-run\n"
       "braid group seek billing --to start --topic sensors",
       with(destroying, {{"--to POSITION", "The next record that the group reads", needed},
                         {"--topic TOPIC", "Only this topic (default: all that the group has read)"},
                         partitions,
                         dry_run})},
      {"group delete", "GROUP", group_delete, "Delete a group and its offsets", "braid group delete billing",
       destroying},
      {"queue list", "", queue_list, "List the queues", "braid queue list", with(listing, {search, of_vhost})},
      {"queue create", "NAME", queue_create, "Create a durable queue",
       "braid queue create mails --argument x-max-length=1000", with(asking, {argument, vhost})},
      {"queue describe", "QUEUE", queue_describe, "Show a queue and its consumers", "braid queue describe jobs",
       with(asking, {vhost})},
      {"queue redrive", "QUEUE", queue_redrive, "Send dead letters back to their original queues",
       "braid queue redrive dead --dry-run\n"
       "braid queue redrive dead --to jobs --count 10",
       with(asking, {{"--id ID...", "Only this message; `braid amqp peek` shows the IDs"},
                     {"-n, --count N", "Maximum number of messages"},
                     {"--to QUEUE", "Send all messages to this queue instead"},
                     dry_run,
                     vhost})},
      {"queue purge", "QUEUE", queue_purge, "Delete the ready messages of a queue", "braid queue purge mails",
       with(destroying, {vhost})},
      {"queue delete", "QUEUE", queue_delete, "Delete a queue and its messages", "braid queue delete mails --if-empty",
       with(destroying, {{"--if-empty", "Fail if the queue has messages"}, vhost})},
      {"exchange list", "", exchange_list, "List the exchanges", "braid exchange list --vhost /",
       with(listing, {search, of_vhost})},
      {"exchange create", "NAME", exchange_create, "Create a durable exchange",
       "braid exchange create audit --type fanout",
       with(asking,
            {{"--type TYPE", "direct (default), topic, fanout, headers, x-consistent-hash or x-delayed-message"},
             argument,
             vhost})},
      {"exchange delete", "EXCHANGE", exchange_delete, "Delete an exchange and its bindings",
       "braid exchange delete audit", with(destroying, {vhost})},
      {"binding list", "", binding_list, "List the bindings", "braid binding list --source events",
       with(listing, {{"--source EXCHANGE", "Only bindings from this exchange"},
                      {"--destination QUEUE", "Only bindings to this queue"},
                      of_vhost})},
      {"binding create", "EXCHANGE QUEUE", binding_create, "Bind a queue to an exchange",
       "braid binding create amq.topic jobs --routing-key 'sensors.#'",
       with(asking, {routing_key, to_exchange, argument, vhost})},
      {"binding delete", "EXCHANGE QUEUE", binding_delete,
       "Delete the bindings between an exchange and a queue that have a given routing key",
       "braid binding delete amq.topic jobs --routing-key 'sensors.#'",
       with(asking, {routing_key, to_exchange, vhost})},
      {"policy set", "NAME", policy_set, "Create or update a policy",
       "braid policy set limits --pattern '^jobs' --define max-length=100000 --define overflow=reject-publish",
       with(asking, {{"--pattern PATTERN", "A regular expression that selects queues or exchanges by name", needed},
                     {"--define NAME=VALUE...", "A policy key and its value, as in RabbitMQ", needed},
                     {"--apply-to WHAT", "queues, classic_queues, quorum_queues, streams, exchanges or all (default)"},
                     {"--priority N", "The matching policy with the highest priority applies (default 0)"},
                     {"--new", "Fail if the policy exists"},
                     of_operator,
                     vhost})},
      {"policy list", "", policy_list, "List the policies", "braid policy list -o yaml",
       with(listing, {of_operator, vhost})},
      {"policy delete", "NAME", policy_delete, "Delete a policy", "braid policy delete limits",
       with(asking, {of_operator, vhost})},
      {"vhost create", "NAME", vhost_create, "Create a virtual host", "braid vhost create tests", asking},
      {"vhost list", "", vhost_list, "List the virtual hosts", "braid vhost list -o name", listing},
      {"vhost delete", "NAME", vhost_delete, "Delete a virtual host and everything in it", "braid vhost delete tests",
       destroying},
      {"client list", "", client_list, "List the connections", "braid client list --protocol mqtt",
       with(listing, {search,
                      {"--protocol mqtt|kafka|amqp", "Only this protocol"},
                      {"--slow", "Only slow subscribers (see mqtt.slow_after)"},
                      here})},
      {"client describe", "ID", client_describe, "Show a connection and its pending messages",
       "braid client describe \"$(braid client list --search pump-7 -o name)\"", with(asking, {here})},
      {"client kick", "ID", client_kick, "Close a connection",
       "braid client kick \"$(braid client list --search pump-7 -o name)\"", with(asking, {here})},
      {"session list", "", session_list, "List the sessions", "braid session list", with(listing, {search})},
      {"session describe", "CLIENT_ID", session_describe, "Show a session and its subscriptions",
       "braid session describe pump-7", with(asking, {of_tenant})},
      {"session delete", "CLIENT_ID", session_delete, "Delete a session and its queued messages",
       "braid session delete pump-7", with(destroying, {of_tenant})},
      {"user create", "NAME", user_put,
       "Create a user\n"
       "On a terminal, it asks for the password unless you pass --password-file or --no-password.",
       "braid user create ada --password-file ada.txt --role operators\n"
       "braid user create pump-7 --no-password --tenant plant",
       with(asking, {password_file, no_password, role, tenant})},
      {"user set", "NAME", user_put, "Change a user; anything that you omit is unchanged",
       "braid user set ada --password-file - < ada.txt",
       with(asking, {password_file,
                     no_password,
                     role,
                     tenant,
                     {"--no-roles", "Remove all roles"},
                     {"--no-tenant", "Remove the user from its tenant"},
                     keep_connections})},
      {"user list", "", user_list, "List the users", "braid user list", with(listing, {search})},
      {"user token", "NAME", user_token, "Print a new API token for a user, and revoke the previous one",
       "BRAID_TOKEN=$(braid user token ada)",
       with(asking, {{"--revoke", "Revoke the token without creating a new one"}, keep_connections})},
      {"user secret-key", "NAME", user_secret_key,
       "Print a new secret key for a user's RocketMQ clients, and revoke the previous one\n"
       "The access key is the user's name.",
       "braid user secret-key ada",
       with(asking, {{"--from-file FILE", "Use the key in this file's first line instead; - is standard input"},
                     {"--revoke", "Revoke the key without creating a new one"},
                     keep_connections})},
      {"user password", "FILE", user_password,
       "Change your own password to the first line of a file\n"
       "You must log in with your present password.",
       "BRAID_USER=ada BRAID_PASSWORD=$(cat ada.txt) braid user password new-password.txt",
       with(asking, {keep_connections})},
      {"user disable", "NAME", user_enable, "Refuse a user's logins and close its connections, but keep its ACLs",
       "braid user disable pump-7", asking},
      {"user enable", "NAME", user_enable, "Let a disabled user log in again", "braid user enable pump-7", asking},
      {"user disconnect", "NAME", user_disconnect, "Close a user's connections, on all nodes and over all protocols",
       "braid user disconnect pump-7", asking},
      {"user import", "FILE", mosquitto_import,
       "Import a Mosquitto password file\n"
       "Users who exist and have a role are skipped.",
       "braid user import mosquitto.passwd", asking},
      {"user delete", "NAME", user_delete, "Delete a user and its ACLs, and close its connections",
       "braid user delete pump-7", destroying},
      {"user reset", "[NAME]", user_reset,
       "Reset an administrator's password in a stopped broker's data directory\n"
       "The user becomes an administrator. The default name is admin.",
       "braid user reset --config braid.yaml", with(of_node, {password_file})},
      {"acl allow", "SUBJECT OPERATIONS RESOURCE", acl_change,
       "Add an ACL that allows operations\n"
       "OPERATIONS is a comma-separated list of read, write, create, delete, alter, describe, describe_configs,\n"
       "alter_configs, configure, replay, all. SUBJECT is a user, role:NAME, or * for everyone. RESOURCE is cluster, "
       "or "
       "KIND:NAME,\n"
       "where KIND is topic, group, transactional_id, mqtt, queue, exchange or routing_key.",
       "braid acl allow ada read,write 'topic:orders*'\n"
       "braid acl allow role:devices write 'mqtt:sensors/%u/#' --from 10.0.0.0/8\n"
       "braid acl allow worker all 'queue:~^jobs' --vhost dev",
       of_rule},
      {"acl deny", "SUBJECT OPERATIONS RESOURCE", acl_change,
       "Add an ACL that denies operations; it overrides those that allow\n"
       "The arguments are the same as for `braid acl allow`.",
       "braid acl deny ada delete 'topic:*'", of_rule},
      {"acl test", "USER OPERATION RESOURCE", acl_test,
       "Show whether an operation is allowed, and which ACL decides; exit code 1 if denied",
       "braid acl test ada write topic:orders", with(of_rule, {{"--client-id ID", "The client ID, for ACLs with %c"}})},
      {"acl remove", "allow|deny SUBJECT OPERATIONS RESOURCE", acl_change, "Remove an ACL",
       "braid acl remove allow ada write 'topic:orders*'", of_rule},
      {"acl list", "", acl_list, "List the ACLs", "braid acl list -o json",
       with(listing, {{"--search TEXT", "Only ACLs whose subject or resource contains this text"}})},
      {"acl import", "FILE", mosquitto_import, "Import a Mosquitto ACL file", "braid acl import mosquitto.acl", asking},
      {"acl export", "", acl_export, "Print the MQTT ACLs as a Mosquitto ACL file", "braid acl export > mosquitto.acl",
       asking},
      {"quota set", "RATE=NUMBER...", quota_change,
       "Set quotas for a user, a client ID, or a tenant\n"
       "The rates of users and client IDs are producer_byte_rate, consumer_byte_rate, request_percentage and "
       "controller_mutation_rate. The limits of users and tenants are max_ and a resource that `braid quota usage` "
       "shows; their value may be `unlimited`.",
       "braid quota set producer_byte_rate=1MiB consumer_byte_rate=2MiB --user ada\n"
       "braid quota set max_partitions=500 max_disk_bytes=20GiB --tenant red",
       of_quota},
      {"quota delete", "RATE...", quota_change, "Remove quotas", "braid quota delete consumer_byte_rate --user ada",
       of_quota},
      {"quota list", "", quota_list, "List the quotas", "braid quota list", with(listing, {address})},
      {"quota usage", "", quota_usage, "Show what tenants or users use, and their limits",
       "braid quota usage\nbraid quota usage --users --tenant red",
       with(listing,
            {{"--users", "Show users instead of tenants"}, {"--tenant NAME", "Show only this tenant, or its users"}})},
      {"ban add", "", ban_change,
       "Ban MQTT clients, and close their connections\n"
       "A client is banned if it matches all the given options.",
       "braid ban add --client pump-7 --for 1h --reason \"floods its topic\"\n"
       "braid ban add --from 203.0.113.0/24",
       with(of_ban, {{"--for DURATION", "How long the ban lasts (default: forever)"},
                     {"--reason TEXT", "The reason, shown in the list and the log"}})},
      {"ban list", "", ban_list, "List the active bans", "braid ban list", listing},
      {"ban remove", "", ban_change, "Remove a ban", "braid ban remove --client pump-7", of_ban},
      {"migrate kafka-connect",
       "FILE...",
       migrate_kafka_connect,
       "Translate Kafka Connect configurations into connectors\n"
       "It reads JSON or properties files of the JDBC sinks, the S3 sink and Debezium's PostgreSQL source, and says "
       "what "
       "becomes of each option. It fails if a connector has a refused option, and leaves that connector out.",
       "braid migrate kafka-connect orders-sink.json --write connectors.yaml",
       {{"--write FILE", "Write the connectors to this new file"}, output, no_headers}},
      {"migrate mosquitto", "FILE", migrate_mosquitto,
       "Check a mosquitto.conf, and convert it for Braid\n"
       "It also reads the included files, the password file and the ACL file. Without options, it changes nothing.",
       "braid migrate mosquitto mosquitto.conf --write migrated.yaml\n"
       "braid migrate mosquitto mosquitto.conf --import",
       with(asking, {{"--write FILE", "Write the settings to this new file"},
                     {"--import", "Import the users and ACLs into a running broker"}})},
      {"settings show", "", settings_show, "Print every setting with its value and source",
       "braid settings show --config braid.yaml", with(of_node, {output, no_headers})},
      {"settings diff", "", settings_show, "Print only the settings that have been set",
       "braid settings diff --config braid.yaml", with(of_node, {output, no_headers})},
      {"settings explain", "SETTING", settings_explain, "Describe a setting and its allowed values",
       "braid settings explain mqtt.max_queued_bytes", with(of_node, {output})},
      {"settings list", "", settings_list, "List the shared settings of a running broker", "braid settings list",
       listing},
      {"settings set", "SETTING [VALUE...]", settings_set,
       "Change shared settings on all nodes, without a restart\n"
       "To change several settings together, give each as NAME=VALUE. The command resolves ${env:NAME} and "
       "${file:PATH}.",
       "braid settings set topic_defaults.retention 3d\n"
       "braid settings set kafka.default_partitions=6 'routes=[{filter: plant/#, topic: sensors}]'",
       asking},
      {"settings reset", "SETTING...", settings_set,
       "Reset shared settings to the default, or on a standalone node to its local value",
       "braid settings reset topic_defaults.retention", asking},
      {"settings reference", "", settings_page, "Print the reference page of all settings",
       "braid settings reference > settings.md"},
      {"status", "", status,
       "Show the broker at a glance: health, nodes, resources and traffic\n"
       "The exit code is 3 if there is a problem.",
       "braid status", asking},
      {"health", "", health, "Show the health of a running broker", "braid health", asking},
      {"health accept", "", health_accept, "Accept the loss of damaged data, which clears the alarm",
       "braid health accept", asking},
      {"check ready", "", check_ready, "Check that the node accepts clients; exit code 3 if not", "braid check ready",
       asking},
      {"check group", "GROUP", check_group, "Check a group's lag and members; exit code 3 if a limit is not met",
       "braid check group billing --max-lag 1000 --max-age 5m",
       with(asking, {{"--max-lag N", "Maximum number of unread records"},
                     {"--max-age DURATION", "Maximum age of the oldest unread record"},
                     {"--min-members N", "Minimum number of members"}})},
      {"check queue", "QUEUE", check_queue, "Check a queue's backlog and consumers; exit code 3 if a limit is not met",
       "braid check queue jobs --max-messages 1000 --max-age 5m",
       with(asking, {{"--max-messages N", "Maximum number of ready and unacknowledged messages"},
                     {"--max-age DURATION", "Maximum age of the next ready message"},
                     {"--min-consumers N", "Minimum number of consumers"},
                     vhost})},
      {"check connector", "CONNECTOR", check_connector,
       "Check that a connector runs; exit code 3 if it does not, or if a limit is not met",
       "braid check connector archive --max-lag 10000 --max-dead-letters 0",
       with(asking, {{"--max-lag N", "Maximum number of messages that a sink has not written"},
                     {"--max-dead-letters N", "Maximum number of dead letters since it started on this node"}})},
      {"doctor", "", doctor,
       "Check for common problems: open files, clock, disk, memory, certificates, addresses\n"
       "A running broker checks its own machine. If none is running, or you pass settings, this machine is checked "
       "with\n"
       "those settings. The exit code is 3 if there is a problem, and 0 if there are only warnings.",
       "braid doctor\n"
       "braid doctor --config braid.yaml",
       with(listing, {config, set})},
      {"trace message", "NAME", trace_message,
       "Show what would become of a message and why, without sending it\n"
       "NAME is an MQTT topic, a record's key with --topic, or a routing key with --exchange. The message is assumed "
       "to have no headers, and hooks of extensions do not see it.",
       "braid trace message sensors/room1/temp\n"
       "braid trace message sensors/7 --topic sensors --payload '{\"t\": 21}'\n"
       "braid trace message jobs.new --exchange events",
       with(listing, {{"-e, --exchange EXCHANGE", "The exchange that the message is published to"},
                      vhost,
                      {"--topic TOPIC", "The topic that the record is written to"},
                      {"--as USER", "Apply this user's ACLs, tenant and quota"},
                      {"--payload TEXT", "The payload, for the conditions of rules and for schemas"}})},
      {"trace start", "[FILTER]", trace_start,
       "Trace live messages as they are received, appended, delivered and acknowledged\n"
       "FILTER is an MQTT filter, an exchange or a routing key. For Kafka batches, its first level is the topic.\n"
       "Payloads are not shown. The broker is slower while a trace runs.",
       "braid trace start 'sensors/#'\n"
       "braid trace start --client-id pump-8 --count 1",
       with(asking, {{"--client-id ID", "Only the steps of this client"}, {"-n, --count N", "Stop after this many"}})},
      {"extension list", "", extension_list, "List a node's extensions, and why any were stopped",
       "braid extension list", listing},
      {"extension restart", "NAME", extension_restart,
       "Restart an extension on one node\n"
       "Its shards and actors keep their committed state. Connections of its own protocol are closed.",
       "braid extension restart spam", listing},
      {"extension reload", "NAME", extension_reload,
       "Load an extension's file and settings again on one node, and restart it\n"
       "If they have a mistake, the running version stays. Replace the file, and do not write into it.",
       "braid extension reload spam", listing},
      {"extension new",
       "NAME",
       extension_new,
       "Create the folder NAME with a C++ extension, its Makefile and its tests",
       "braid extension new spam",
       {}},
      {"log show", "", log_levels, "Show the log levels", "braid log show", listing},
      {"log set", "LEVEL...", log_levels,
       "Change log levels until the node restarts\n"
       "A level is trace, debug, info, warn, error or off. COMPONENT=LEVEL sets one component, and COMPONENT= resets "
       "it.",
       "braid log set warn kafka=debug\n"
       "braid log set info kafka=",
       listing},
      {"metrics reference", "", metrics_page, "Print the reference page of all metrics",
       "braid metrics reference > metrics.md"},
      {"debug bundle", "[FILE]", debug_bundle, "Collect diagnostics in one file, without messages or secrets",
       "braid debug bundle\n"
       "braid debug bundle for-ada.tar.gz",
       asking},
      {"backup", "DIR", backup,
       "Take a point-in-time backup of a running broker or cluster\n"
       "A later backup to the same DIR fetches only new data, and replaces the earlier one.",
       "braid backup backups/braid", with(asking, {progress})},
      {"restore", "[DIR]", restore,
       "Restore a data directory from a backup, or a new cluster from an object store\n"
       "For a backup, storage.path must be empty. The result is a single node, or with --new-cluster the first "
       "node of a cluster.\n"
       "With --store, the running broker takes over the objects, so the cluster that wrote them must be gone.",
       "braid restore backups/braid --set storage.path=restored",
       with(destroying, {config,
                         set,
                         {"--new-cluster", "On the first seed: found a cluster that the other, empty nodes join"},
                         {"--store NAME", "Restore from this store in tier.stores, instead of DIR"},
                         {"--folder ID", "If several clusters have written to the store: a prefix of the folder name"},
                         progress,
                         dry_run})},
      {"storage status", "", storage_status,
       "Show each topic's use of object stores, and the projected requests per month", "braid storage status", asking},
      {"storage check", "", storage_check,
       "Compare the manifests with the object stores\n"
       "It reports what --repair would do. The exit code is 3 if there is anything to repair.",
       "braid storage check", with(destroying, {Option("--repair", "Repair the differences").formerly("mend")})},
      {"cluster status", "", cluster_status,
       "Show the leader, nodes and problems, as the queried node sees them\n"
       "The exit code is 3 if that node has no majority.",
       "braid cluster status -o json", asking},
      {"cluster rebalance", "", cluster_rebalance,
       "Undo `braid partition move` and `braid shard move`, so that the cluster places replicas and leaders itself",
       "braid cluster rebalance", with(asking, {{"--dry-run", "Show the moves, and change nothing"}})},
      {"cluster join-token", "", cluster_join_token,
       "Print a join token for new nodes; a standalone node becomes a cluster\n"
       "Start each new node with the token as cluster.join_token.",
       "braid cluster join-token --valid-for 10m --host 127.0.0.1",
       with(asking, {{"--valid-for DURATION", "How long the token is valid (default 1h)"},
                     {"--host HOST", "For a standalone node: its permanent address for other nodes"}})},
      {"cluster recover", "", cluster_recover,
       "Make a standalone node from the survivors of a cluster that has permanently lost quorum\n"
       "With --from, storage.path must be empty, and gets the longest log of each shard. Without it, the stopped node "
       "at storage.path continues with what it has.",
       "braid cluster recover --config braid.yaml --force",
       with(of_node, {{"--from DIR...", "A surviving node's data directory, which is only read; repeat for each"},
                      {"--force", "Recover the node; without this flag, only show what may be lost"},
                      progress})},
      {"partition move", "ID...", partition_move,
       "Move all partitions and queues to these nodes, and wait until the move is complete\n"
       "Name as many nodes as hold replicas now. Individual partitions cannot be moved.",
       "braid partition move 1 2 4", waiting},
      {"partition transfer", "ID", partition_transfer,
       "Move shard 0 and the cluster's services to an in-sync node\n"
       "Other shards follow only if cluster.spread_leaders is off. Clients stay connected.\n"
       "The request does not last: the shard moves again when that node stops or fails.",
       "braid partition transfer 2", waiting},
      {"shard list", "", shard_list, "List each shard with its leader, replicas and in-sync replicas",
       "braid shard list", listing},
      {"shard move", "SHARD ID", shard_move,
       "Make an in-sync replica the leader of a shard, and wait until it is\n"
       "The node stays the shard's preferred leader until `braid cluster rebalance`.",
       "braid shard move 130 2", waiting},
      {"node list", "", node_list, "List the nodes", "braid node list", listing},
      {"node status", "[ID]", node_status,
       "Show a node, and what it is waiting for\n"
       "Without an ID, it shows the queried node.",
       "braid node status 1", asking},
      {"node drain", "ID", node_drain, "Move a node's work to the other nodes, and wait until it is drained",
       "braid node drain 3", waiting},
      {"node undrain", "ID", node_undrain, "Return a drained node to service", "braid node undrain 3", asking},
      {"node remove", "ID", node_remove, "Permanently remove a node, whether it is running or not",
       "braid node remove 3", with(destroying, {{"--force", "Remove the node even if the shards lose their quorum"}})},
      {"apply", "", apply_resources,
       "Create and update the topics, users and other resources that files declare\n"
       "If a file has an error, nothing is applied. docs/reference/resources.md describes the files.",
       "braid apply -f resources.yaml --dry-run\n"
       "braid apply -f resources.yaml --prune",
       with(asking, {{"-f, --file PATH...", "A file, or a directory of .yaml files; - is standard input", needed},
                     {"--dry-run", "Show the differences, without changing anything"},
                     {"--prune", "Delete what this owner has created and the files no longer declare"},
                     {"--delete-messages", "Allow changes and pruning that can delete messages"},
                     keep_connections,
                     {"--owner NAME", "Keeps sets of files apart that share a broker (default: default)"}})},
      {"export", "[SECTION...]", export_resources,
       "Print the broker's resources as a file for `braid apply`, without secrets\n"
       "A section is a key of that file, such as topics or acls.",
       "braid export > exported.yaml\n"
       "braid export topics",
       Options(asking.begin() + 1, asking.end())},
      {"operator",
       "",
       run_operator,
       "Manage the clusters and resources that are declared in a Kubernetes namespace\n"
       "It runs in a pod, which the Helm chart creates.",
       "braid operator",
       {{"--interval DURATION", "How often to look for changes (default 5s)"},
        {"--resync DURATION", "How often to undo changes that were made on the brokers (default 1m)"}}},
      {"pod-zone", "NODE FILE", write_pod_zone,
       "Write the zone of a Kubernetes node to a file\n"
       "A broker's pod runs it first, to get its node.rack.",
       "braid pod-zone worker-1 zone"},
      {"context add",
       "NAME",
       context_add,
       "Save a broker's address under a name",
       "braid context add plant --broker https://plant.example:8443 --user ada",
       {{"--broker [https://]HOST:PORT", "The broker's admin port", needed},
        {"--user NAME", "The user, who authenticates with BRAID_PASSWORD"},
        ca,
        certificate,
        key}},
      {"context use", "CONTEXT", context_choose, "Select the context that commands use", "braid context use plant"},
      {"context list", "", context_list, "List the contexts", "braid context list", {output, no_headers}},
      {"context delete", "CONTEXT", context_choose, "Delete a context", "braid context delete plant"},
      {"completion", "bash|zsh|fish", completion, "Print the shell completion script",
       "source <(braid completion bash)\n"
       "braid completion fish > braid.fish"},
      {"complete", "[WORD...]", complete, "Print the completions of the last word; the completion script calls this",
       "braid complete -- topic describe sen"},
      {"man", "DIR", man, "Write the man pages", "braid man man1"},
      {"reference",
       "",
       commands_page,
       "Print the reference page of all commands",
       "braid reference > commands.md\n"
       "braid reference -o name",
       {output}},
      {"version", "", print_version, "Print the version", "braid version", {output}},
  };
  insert_before("user", schema_commands(asking, listing, destroying), all);
  insert_before("user", connect_commands(asking, listing, destroying), all);
  insert_before("user", iceberg_table_commands(asking, listing, destroying), all);
  insert_before("user", rule_commands(asking, listing, destroying), all);
  insert_before("user", link_commands(asking, listing, destroying), all);
  insert_before("user", mirror_commands(asking, listing, destroying), all);
  return all;
}

constexpr Noun kNouns[] = {
    {"mqtt", "Publish and subscribe over MQTT"},
    {"amqp", "Publish and get messages over AMQP"},
    {"topic", "Create, show, change and delete topics"},
    {"group", "Show consumer groups, and move their offsets"},
    {"queue", "Create, show, purge and delete AMQP queues; redrive dead letters"},
    {"exchange", "Create, list and delete AMQP exchanges"},
    {"binding", "Bind queues to exchanges"},
    {"policy", "Set policies for AMQP queues and exchanges by name pattern"},
    {"vhost", "Create, list and delete AMQP virtual hosts"},
    {"client", "Show and close the connections of all protocols"},
    {"session", "Show and delete persistent MQTT sessions"},
    {"schema", "Register, show and delete the schemas of the registry"},
    {"connect", "Manage connectors to and from other systems"},
    {"table", "Keep topics as Iceberg tables, to query them with SQL"},
    {"rule", "Manage SQL rules that filter, transform and forward messages"},
    {"link", "Link an edge to a cloud, and list the sites of a cloud"},
    {"mirror", "Copy topics from Kafka or another Braid cluster with equal offsets, and promote them"},
    {"user", "Create, change, list and delete the users of all protocols"},
    {"acl", "Manage the ACLs of all protocols"},
    {"quota", "Limit what tenants, users and clients use"},
    {"ban", "Ban MQTT clients"},
    {"migrate", "Convert another broker's configuration"},
    {"storage", "Show and check tiered storage"},
    {"settings", "Show settings, and change shared settings"},
    {"check", "Check readiness, lag and backlog, for scripts and monitoring"},
    {"trace", "Explain how a message would be routed, or trace live messages"},
    {"extension", "Create extensions, and list, restart and reload those of a node"},
    {"log", "Show and change the log levels of a running node"},
    {"metrics", "Describe the metrics at /metrics"},
    {"debug", "Collect diagnostics for a bug report"},
    {"cluster", "Show the cluster's status, add nodes, and recover from lost quorum"},
    {"node", "List, drain and remove the nodes of a cluster"},
    {"partition", "Move partitions to other nodes, or move the cluster's services"},
    {"shard", "List the shards, and move their leaders"},
    {"context", "Save broker addresses, and select the one that commands use"},
};

}  // namespace

std::span<const Command> commands() {
  static const std::vector<Command> table = CommandRows().make();
  return table;
}

std::span<const Noun> nouns() {
  return kNouns;
}

}  // namespace braid::cli
