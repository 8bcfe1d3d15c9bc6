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
       with(of_node, {{"--check", "Only look for mistakes in the settings"}})},
      {"dev", "", dev,
       "Run a broker whose data ends with it\nThat is in a temporary directory, whatever storage.path says.",
       "braid dev", of_node},
      {"demo", "", demo,
       "Run such a broker with a small plant at work in it, over all three protocols\n"
       "For a first look at the page and at the commands.",
       "braid demo", of_node},
      {"produce", "TOPIC [VALUE...]", produce,
       "Write records to a topic, over Kafka's protocol\n"
       "Without values each line of the standard input is one.",
       "braid produce sensors 21.5 --message-key room1 --header unit=celsius\n"
       "printf 'room1:20\\nroom2:19\\n' | braid produce sensors --separator :",
       with(sending, {{"-k, --message-key KEY", "Of all of them"},
                      {"--separator TEXT", "What stands before it in a value is its key"},
                      {"-p, --partition N", "Instead of the one that the key says"},
                      {"-z, --compression none|gzip|snappy|lz4|zstd", "Of the batches"}})},
      {"consume", "TOPIC", consume,
       "Print the records of a topic, over Kafka's protocol\n"
       "It joins no group, and leaves out what transactions have not committed.\n"
       "A position is start, end, an offset, +N from the start, -N from the end, @-1h, or @ and milliseconds since "
       "1970.",
       "braid consume sensors -o start:end\n"
       "braid consume sensors -o @-1h:end -f '%p/%o %k %v\\n' --filter \"key = 'room1'\"\n"
       "braid consume sensors -o -1 --count 1 -o json",
       with(receiving,
            {{"--offset FROM[:UNTIL]", "Positions; also as -o. Without UNTIL it waits for more (default start)"},
             {"-p, --partition N", "Only this one"},
             {"--decode", "Values that have a schema in the registry become JSON, for --filter too"},
             lasting})},
      {"tail", "FILTER", tail,
       "Show messages as they come, by whatever protocol, with their origin and headers\n"
       "FILTER is one of MQTT's: a topic's records are under its name.",
       "braid tail 'sensors/#'\n"
       "braid tail jobs --queue --count 1",
       with(showing, {{"--queue", "FILTER is the name of a queue, which keeps its messages"}, vhost})},
      {"mqtt pub", "NAME [VALUE...]", mqtt_pub,
       "Publish messages\n"
       "Without values each line of the standard input is one.",
       "braid mqtt pub sensors/room1/temp 21.5 --retain",
       with(sending, {qos, client_id, {"-r, --retain", "The broker keeps the last one for later subscribers"}})},
      {"mqtt sub", "FILTER...", mqtt_sub, "Subscribe, and print what comes",
       "braid mqtt sub 'sensors/#' --count 1\n"
       "braid mqtt sub '$SYS/#' --for 200ms -o json",
       with(receiving, {qos, client_id, lasting})},
      {"mqtt retained", "[FILTER]", mqtt_retained, "Show retained messages", "braid mqtt retained 'sensors/#'",
       showing},
      {"amqp publish", "ROUTING_KEY [VALUE...]", amqp_publish,
       "Publish persistent messages, and wait until they are confirmed\n"
       "Without values each line of the standard input is one. Exit code 4 if no queue gets one.",
       "braid amqp publish jobs 'resize 7'\n"
       "braid amqp publish jobs.new 'resize 8' --exchange events --header user=ada",
       with(sending, {{"-e, --exchange EXCHANGE", "Without one the routing key is the name of a queue"}, vhost})},
      {"amqp peek", "QUEUE", amqp_peek, "Show the messages that are ready in a queue, and leave them there",
       "braid amqp peek jobs --count 10", with(showing, {vhost})},
      {"amqp get", "QUEUE", amqp_get,
       "Take messages out of a queue, and print them\n"
       "Exit code 4 if it is empty.",
       "braid amqp get jobs -f '%k %v\\n'",
       with(asking, {address, format, {"-n, --count N", "At most so many (default 1)"}, vhost})},
      {"bench", "mqtt|kafka|amqp", bench,
       "Measure what one publisher and one reader get through\n"
       "Messages are stored and acknowledged, in a topic or queue of its own that is deleted afterwards.",
       "braid bench mqtt --count 2000\n"
       "braid bench kafka --count 2000 --size 1024\n"
       "braid bench amqp --count 20 --in-flight 1",
       with(asking, {address,
                     {"-n, --count N", "Messages (default 100000)"},
                     {"--size BYTES", "Of each (default 100)"},
                     {"--in-flight N", "Sent before their acknowledgement is waited for (default 1000)"}})},
      {"simulate",
       "SCENARIO",
       simulate,
       "Run a whole cluster in virtual time, with the load and the faults of a file\n"
       "It prints what each client sent and saw, one JSON object a line, and last a verdict on that.\n"
       "The same seed gives the same bytes. Exit code 1 if a promise was broken. docs/reference/simulation.md has "
       "the file's form.",
       "braid simulate --nodes 3 --seed 7 scenario.yaml\n"
       "braid simulate --seeds 1..3 --set node.loops=1 scenario.yaml",
       {{"--nodes N", "Instead of as many as the file says"},
        {"--seed N", "What decides every chance (default 1)"},
        {"--seeds FIRST..LAST", "Each of these, and only their verdicts"},
        {"--extension FILE...", "All nodes load it"},
        {"--set NAME=VALUE...", "One setting of all nodes; over the file's"}}},
      {"topic list", "", topic_list, "List the topics",
       "braid topic list\n"
       "braid topic list --figures --search sens -o yaml",
       with(listing, {search, {"--figures", "With records and bytes"}})},
      {"topic create", "NAME", topic_create, "Create a topic",
       "braid topic create orders --partitions 6 --config retention.ms=3600000",
       with(asking, {{"-p, --partitions N", "How many (default: kafka.default_partitions)"},
                     {"--config NAME=VALUE...", "A setting of the topic, under Kafka's name"}})},
      {"topic describe", "TOPIC", topic_describe, "Show a topic's settings and partitions",
       "braid topic describe sensors", asking},
      {"topic partitions", "TOPIC", topic_partitions, "List a topic's partitions", "braid topic partitions sensors",
       listing},
      {"topic alter", "TOPIC", topic_alter, "Change a topic's settings, or give it more partitions",
       "braid topic alter orders --partitions 8 --config durability=os --reset retention.ms",
       with(asking, {{"-p, --partitions N", "How many it is to have"},
                     {"--config NAME=VALUE...", "A setting of the topic, under Kafka's name"},
                     {"--reset NAME...", "A setting that goes back to its default"},
                     dry_run})},
      {"topic trim", "TOPIC", topic_trim,
       "Delete the oldest records of a topic\n"
       "Positions are those of `braid consume`.",
       "braid topic trim sensors --before @-7d --dry-run\n"
       "braid topic trim orders --before end --partition 0",
       with(destroying, {{"--before POSITION", "The first that stays", needed}, partitions, dry_run})},
      {"topic delete", "TOPIC", topic_delete, "Delete a topic and everything in it", "braid topic delete orders",
       destroying},
      {"group list", "", group_list, "List the groups, and how far they are behind", "braid group list --topic sensors",
       with(listing, {search, {"--topic TOPIC", "Only those that read it"}})},
      {"group describe", "GROUP", group_describe, "Show a group's members and offsets", "braid group describe billing",
       asking},
      {"group seek", "GROUP", group_seek,
       "Move the offsets of a group that has no members\n"
       "Positions are those of `braid consume`, but +N and -N count from where the group is.",
       "braid group seek billing --to @-1h --dry-run\n"
       "braid group seek billing --to start --topic sensors",
       with(destroying, {{"--to POSITION", "The next that it reads", needed},
                         {"--topic TOPIC", "Default: all that it has read"},
                         partitions,
                         dry_run})},
      {"group delete", "GROUP", group_delete, "Delete a group and its offsets", "braid group delete billing",
       destroying},
      {"queue list", "", queue_list, "List the queues", "braid queue list", with(listing, {search, of_vhost})},
      {"queue create", "NAME", queue_create, "Create a durable queue",
       "braid queue create mails --argument x-max-length=1000", with(asking, {argument, vhost})},
      {"queue describe", "QUEUE", queue_describe, "Show a queue and its consumers", "braid queue describe jobs",
       with(asking, {vhost})},
      {"queue redrive", "QUEUE", queue_redrive, "Send dead letters back to the queues in which they died",
       "braid queue redrive dead --dry-run\n"
       "braid queue redrive dead --to jobs --count 10",
       with(asking, {{"--id ID...", "Only this one; `braid amqp peek` shows it"},
                     {"-n, --count N", "At most so many"},
                     {"--to QUEUE", "All into this one"},
                     dry_run,
                     vhost})},
      {"queue purge", "QUEUE", queue_purge, "Delete the messages that are ready in a queue", "braid queue purge mails",
       with(destroying, {vhost})},
      {"queue delete", "QUEUE", queue_delete, "Delete a queue and its messages", "braid queue delete mails --if-empty",
       with(destroying, {{"--if-empty", "Refuse if it has any"}, vhost})},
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
       with(listing,
            {{"--source EXCHANGE", "Only those from it"}, {"--destination QUEUE", "Only those to it"}, of_vhost})},
      {"binding create", "EXCHANGE QUEUE", binding_create, "Bind a queue to an exchange",
       "braid binding create amq.topic jobs --routing-key 'sensors.#'",
       with(asking, {routing_key, to_exchange, argument, vhost})},
      {"binding delete", "EXCHANGE QUEUE", binding_delete,
       "Delete the bindings between the two that have a routing key",
       "braid binding delete amq.topic jobs --routing-key 'sensors.#'",
       with(asking, {routing_key, to_exchange, vhost})},
      {"policy set", "NAME", policy_set, "Set a policy, or change the one of that name",
       "braid policy set limits --pattern '^jobs' --define max-length=100000 --define overflow=reject-publish",
       with(asking, {{"--pattern PATTERN", "A regular expression that is looked for in the names", needed},
                     {"--define NAME=VALUE...", "A rule, under RabbitMQ's name", needed},
                     {"--apply-to WHAT", "queues, classic_queues, quorum_queues, exchanges or all (default)"},
                     {"--priority N", "Of all that match the highest counts (default 0)"},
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
                      {"--protocol mqtt|kafka|amqp", "Only those"},
                      {"--slow", "Only subscribers that mqtt.slow_after has found"},
                      here})},
      {"client describe", "ID", client_describe, "Show a connection, and what waits for it",
       "braid client describe \"$(braid client list --search pump-7 -o name)\"", with(asking, {here})},
      {"client kick", "ID", client_kick, "End a connection",
       "braid client kick \"$(braid client list --search pump-7 -o name)\"", with(asking, {here})},
      {"session list", "", session_list, "List the sessions", "braid session list", with(listing, {search})},
      {"session describe", "CLIENT_ID", session_describe, "Show a session and its subscriptions",
       "braid session describe pump-7", with(asking, {of_tenant})},
      {"session delete", "CLIENT_ID", session_delete, "Delete a session and what waits in it",
       "braid session delete pump-7", with(destroying, {of_tenant})},
      {"user create", "NAME", user_put, "Create a user",
       "braid user create ada --password-file ada.txt --role operators\n"
       "braid user create pump-7 --no-password --tenant plant",
       with(asking, {password_file, no_password, role, tenant})},
      {"user set", "NAME", user_put, "Change a user; what is not named stays",
       "braid user set ada --password-file - < ada.txt",
       with(asking, {password_file,
                     no_password,
                     role,
                     tenant,
                     {"--no-roles", "Take all of its roles"},
                     {"--no-tenant", "Bind it to none"}})},
      {"user list", "", user_list, "List the users", "braid user list", with(listing, {search})},
      {"user token", "NAME", user_token, "Print a new token for a user's scripts; the one before ends",
       "BRAID_TOKEN=$(braid user token ada)", with(asking, {{"--revoke", "End it, and make no other"}})},
      {"user import", "FILE", mosquitto_import, "Take over Mosquitto's password file",
       "braid user import mosquitto.passwd", asking},
      {"user delete", "NAME", user_delete, "Delete a user and its rules, and end its connections",
       "braid user delete pump-7", destroying},
      {"user reset", "[NAME]", user_reset,
       "On a stopped broker's data: make an administrator with a new password\n"
       "Without a name it is admin.",
       "braid user reset --config braid.yaml", with(of_node, {password_file})},
      {"acl allow", "SUBJECT VERBS RESOURCE", acl_change,
       "Add a rule that allows\n"
       "VERBS, with commas between them: read, write, create, delete, alter, describe, describe_configs, "
       "alter_configs,\n"
       "configure, all. SUBJECT is a user, role:NAME, or * for everybody. RESOURCE is cluster, or KIND:NAME of topic, "
       "group,\n"
       "transactional_id, mqtt, queue, exchange, routing_key.",
       "braid acl allow ada read,write 'topic:orders*'\n"
       "braid acl allow role:devices write 'mqtt:sensors/%u/#' --from 10.0.0.0/8\n"
       "braid acl allow worker all 'queue:~^jobs' --vhost dev",
       of_rule},
      {"acl deny", "SUBJECT VERBS RESOURCE", acl_change,
       "Add a rule that denies; it wins over all others\n"
       "The words are those of `braid acl allow`.",
       "braid acl deny ada delete 'topic:*'", of_rule},
      {"acl test", "USER VERB RESOURCE", acl_test, "Say whether a user may, and which rule decides; exit code 1 if not",
       "braid acl test ada write topic:orders", with(of_rule, {{"--client-id ID", "For rules with %c"}})},
      {"acl remove", "allow|deny SUBJECT VERBS RESOURCE", acl_change, "Remove a rule",
       "braid acl remove allow ada write 'topic:orders*'", of_rule},
      {"acl list", "", acl_list, "List the rules", "braid acl list -o json",
       with(listing, {{"--search TEXT", "Only those with this in their subject or resource"}})},
      {"acl import", "FILE", mosquitto_import, "Add the rules of Mosquitto's ACL file",
       "braid acl import mosquitto.acl", asking},
      {"acl export", "", acl_export, "Print MQTT's rules as such a file", "braid acl export > mosquitto.acl", asking},
      {"quota set", "RATE=NUMBER...", quota_change,
       "Limit a user, a client id, or the two together\n"
       "The rates are producer_byte_rate, consumer_byte_rate, request_percentage and controller_mutation_rate.",
       "braid quota set producer_byte_rate=1MiB consumer_byte_rate=2MiB --user ada", of_quota},
      {"quota delete", "RATE...", quota_change, "Take limits away", "braid quota delete consumer_byte_rate --user ada",
       of_quota},
      {"quota list", "", quota_list, "List the quotas", "braid quota list", with(listing, {address})},
      {"ban add", "", ban_change,
       "Keep MQTT clients out, and end their connections\n"
       "Those of whom all is true that is given.",
       "braid ban add --client pump-7 --for 1h --reason \"floods its topic\"\n"
       "braid ban add --from 203.0.113.0/24",
       with(of_ban, {{"--for DURATION", "Default: for ever"}, {"--reason TEXT", "For the list and the log"}})},
      {"ban list", "", ban_list, "List the bans that hold", "braid ban list", listing},
      {"ban remove", "", ban_change, "Lift a ban", "braid ban remove --client pump-7", of_ban},
      {"migrate mosquitto", "FILE", migrate_mosquitto,
       "Say what of a mosquitto.conf holds here, and take it over\n"
       "With the files that it includes, its passwords and its rules. Without options it changes nothing.",
       "braid migrate mosquitto mosquitto.conf --write migrated.yaml\n"
       "braid migrate mosquitto mosquitto.conf --import",
       with(asking, {{"--write FILE", "Write the settings to this new file"},
                     {"--import", "Give the users and rules to a running broker"}})},
      {"settings show", "", settings_show, "Print every setting, its value, and where that comes from",
       "braid settings show --config braid.yaml", with(of_node, {output, no_headers})},
      {"settings diff", "", settings_show, "The same without those that nobody has set",
       "braid settings diff --config braid.yaml", with(of_node, {output, no_headers})},
      {"settings explain", "SETTING", settings_explain, "Say what a setting is for, and what it takes",
       "braid settings explain mqtt.max_queued_bytes", with(of_node, {output})},
      {"settings list", "", settings_list, "List the shared settings of a running broker", "braid settings list",
       listing},
      {"settings set", "SETTING [VALUE...]", settings_set,
       "Change shared settings on all nodes, while they run\n"
       "Several that have to change together are each NAME=VALUE.",
       "braid settings set topic_defaults.retention 3d\n"
       "braid settings set kafka.default_partitions=6 'routes=[{filter: plant/#, topic: sensors}]'",
       asking},
      {"settings reset", "SETTING...", settings_set,
       "Take back what was set: to the default, or on a node alone to its own",
       "braid settings reset topic_defaults.retention", asking},
      {"settings reference", "", settings_page, "Print the reference page of all settings",
       "braid settings reference > settings.md"},
      {"health", "", health, "Ask a running broker whether it is well", "braid health", asking},
      {"health accept", "", health_accept, "Accept the loss of damaged data: it is no alarm any more",
       "braid health accept", asking},
      {"check ready", "", check_ready, "Whether the node takes clients; exit code 3 if not", "braid check ready",
       asking},
      {"check group", "GROUP", check_group, "Whether a group keeps up; exit code 3 if not",
       "braid check group billing --max-lag 1000 --max-age 5m",
       with(asking, {{"--max-lag N", "Records that it may have yet to read"},
                     {"--max-age DURATION", "Of the oldest of them"},
                     {"--min-members N", "That it has to have"}})},
      {"check queue", "QUEUE", check_queue, "Whether a queue is worked off; exit code 3 if not",
       "braid check queue jobs --max-messages 1000 --max-age 5m",
       with(asking, {{"--max-messages N", "Ready and unacknowledged"},
                     {"--max-age DURATION", "Of the next that is ready"},
                     {"--min-consumers N", "That it has to have"},
                     vhost})},
      {"doctor", "", doctor,
       "Look for what usually goes wrong: open files, clock, disk, memory, certificates, addresses\n"
       "A running broker looks at its own machine. If none runs, or settings are named, this machine is looked at "
       "with\n"
       "those settings. Exit code 3 if there is a problem; warnings alone are 0.",
       "braid doctor\n"
       "braid doctor --config braid.yaml",
       with(listing, {config, set})},
      {"trace message", "NAME", trace_message,
       "Say where a message would go, and why not; nothing is sent\n"
       "NAME is one of MQTT's, or with --exchange a routing key. It is taken as a message without headers.",
       "braid trace message sensors/room1/temp\n"
       "braid trace message jobs.new --exchange events",
       with(listing, {{"-e, --exchange EXCHANGE", "That it is published to"}, vhost})},
      {"trace start", "[FILTER]", trace_start,
       "Show each step of messages as it is taken: received, appended, delivered, acknowledged, and by whom\n"
       "FILTER is one of MQTT's, an exchange or a routing key; Kafka's batches go by its first level, as their topic.\n"
       "No value is shown. The broker is slower for as long as it runs.",
       "braid trace start 'sensors/#'\n"
       "braid trace start --client-id pump-8 --count 1",
       with(asking, {{"--client-id ID", "Only the steps of this client"}, {"-n, --count N", "End after so many"}})},
      {"extension list", "", extension_list, "List the extensions of a node, and say why one was stopped",
       "braid extension list", listing},
      {"log show", "", log_levels, "Show the levels", "braid log show", listing},
      {"log set", "LEVEL...", log_levels,
       "Change levels, until the node's next start\n"
       "A level is trace, debug, info, warn, error or off: of all, or as COMPONENT=LEVEL of one. COMPONENT= takes that "
       "back.",
       "braid log set warn kafka=debug\n"
       "braid log set info kafka=",
       listing},
      {"metrics reference", "", metrics_page, "Print the reference page of all metrics",
       "braid metrics reference > metrics.md"},
      {"debug bundle", "[FILE]", debug_bundle,
       "Gather in one file what is needed to help, without messages and secrets",
       "braid debug bundle\n"
       "braid debug bundle for-ada.tar.gz",
       asking},
      {"backup", "DIR", backup,
       "Copy all that a running broker keeps, as it is at one moment\n"
       "The next time only what is new is fetched, and DIR has the newer moment.",
       "braid backup backups/braid", asking},
      {"restore", "[DIR]", restore,
       "Make a data directory of a backup, or fill a new cluster from an object store\n"
       "For a backup storage.path has to be empty; a cluster's becomes a node alone, which others can join. With "
       "--store the broker runs, and takes the objects over: the cluster that wrote them must be gone.",
       "braid restore backups/braid --set storage.path=restored",
       with(destroying, {config,
                         set,
                         {"--store NAME", "In place of DIR: one of tier.stores"},
                         {"--folder ID", "Where several clusters have written to it: the beginning of its name"},
                         dry_run})},
      {"storage status", "", storage_status,
       "Show what object stores hold of each topic, and the requests of a month at the rate so far",
       "braid storage status", asking},
      {"storage check", "", storage_check,
       "Compare manifests and object stores\n"
       "It says what --mend would do, and ends with 3 if there is anything.",
       "braid storage check", with(destroying, {{"--mend", "Do it"}})},
      {"cluster status", "", cluster_status, "Show leader, nodes and problems, as the node that is asked sees them",
       "braid cluster status -o json", asking},
      {"cluster rebalance", "", cluster_rebalance,
       "Take `braid partition move` back: the cluster spreads copies over racks and leaders over nodes by itself again",
       "braid cluster rebalance", asking},
      {"cluster join-token", "", cluster_join_token,
       "Print a token for new nodes; a node alone becomes a cluster\n"
       "They start with it as cluster.join_token.",
       "braid cluster join-token --valid-for 10m --host 127.0.0.1",
       with(asking, {{"--valid-for DURATION", "How long nodes can join with it (default 1h)"},
                     {"--host HOST", "Of a node alone: where the others will reach it, for good"}})},
      {"cluster recover", "", cluster_recover, "On a stopped node whose majority is gone for good: go on alone",
       "braid cluster recover --config braid.yaml --force",
       with(of_node, {{"--force", "Do it; without, it says what may be lost"}})},
      {"partition move", "ID...", partition_move,
       "Move all partitions and queues to these nodes, and wait until they are there\n"
       "They are as many as have them now. Single partitions cannot be moved.",
       "braid partition move 1 2 4", waiting},
      {"partition transfer", "ID", partition_transfer,
       "Make a node that is in sync the data node, which leads queues, sessions and all that it has not lent\n"
       "Clients have to connect again, as when the data node is stopped.",
       "braid partition transfer 2", waiting},
      {"node list", "", node_list, "List the nodes", "braid node list", listing},
      {"node status", "[ID]", node_status,
       "Show a node, and what it waits for\n"
       "Without an ID it is the one that is asked.",
       "braid node status 1", asking},
      {"node drain", "ID", node_drain, "Have the others take over what a node does, and wait until they have",
       "braid node drain 3", waiting},
      {"node undrain", "ID", node_undrain, "Let a drained node work again", "braid node undrain 3", asking},
      {"node remove", "ID", node_remove, "Take a node out for good, dead or alive", "braid node remove 3",
       with(destroying, {{"--force", "Also a node without which the shards have no majority"}})},
      {"context add",
       "NAME",
       context_add,
       "Give a broker a name",
       "braid context add plant --broker https://plant.example:8443 --user ada",
       {{"--broker [https://]HOST:PORT", "Its admin port", needed},
        {"--user NAME", "Who logs in with BRAID_PASSWORD"},
        ca,
        certificate,
        key}},
      {"context use", "CONTEXT", context_choose, "Ask that broker from now on", "braid context use plant"},
      {"context list", "", context_list, "List the contexts", "braid context list", {output, no_headers}},
      {"context delete", "CONTEXT", context_choose, "Forget a context", "braid context delete plant"},
      {"completion", "bash|zsh|fish", completion, "Print the script with which a shell completes commands and names",
       "source <(braid completion bash)\n"
       "braid completion fish > braid.fish"},
      {"complete", "[WORD...]", complete, "Print what the last word may become; that script asks so",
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
  insert_before("user", connect_commands(asking, listing, destroying), all);
  insert_before("user", rule_commands(asking, listing, destroying), all);
  return all;
}

constexpr Noun kNouns[] = {
    {"mqtt", "Publish and subscribe over MQTT"},
    {"amqp", "Publish and take messages over AMQP"},
    {"topic", "Create, show, change and delete topics"},
    {"group", "Show consumer groups, and move their offsets"},
    {"queue", "Create, show, empty and delete AMQP's queues; redrive dead letters"},
    {"exchange", "Create, list and delete AMQP's exchanges"},
    {"binding", "Say which queues get what an exchange is sent"},
    {"policy", "Set rules for AMQP's queues and exchanges by their names"},
    {"vhost", "Create, list and delete AMQP's virtual hosts"},
    {"client", "Show and end connections of all protocols"},
    {"session", "Show and delete MQTT's sessions that outlive their connection"},
    {"connect", "Move messages into other systems, and out of them"},
    {"rule", "Select, reshape and pass on what is published, in SQL"},
    {"user", "Create, change, list and delete the users of all protocols"},
    {"acl", "Say who may do what, over all protocols"},
    {"quota", "Limit how much users and clients may send and take"},
    {"ban", "Keep MQTT clients out"},
    {"migrate", "Take over what another broker was set to"},
    {"storage", "Object stores: what they hold and cost"},
    {"settings", "Show what can be set and what is; change what all nodes share"},
    {"check", "Hold a broker to limits, for scripts and monitors"},
    {"trace", "Say where a message would go, and show where messages do"},
    {"extension", "See what extends a running node"},
    {"log", "Show and change how much a running node logs"},
    {"metrics", "Say what a broker tells of itself at /metrics"},
    {"debug", "Gather what is needed to help"},
    {"cluster", "See how a cluster is, and let nodes join it"},
    {"node", "List, drain and remove the nodes of a cluster"},
    {"partition", "Move all partitions to other nodes, or their lead"},
    {"context", "Give brokers names, and choose the one that commands ask"},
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
