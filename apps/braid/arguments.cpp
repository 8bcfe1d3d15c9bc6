// Braid, Apache-2.0.
//
// The one source that includes CLI11.
#include "apps/braid/arguments.hpp"

#include <CLI/CLI.hpp>
#include <limits>
#include <map>

#include "apps/braid/exit_codes.hpp"

namespace braid {
namespace {

const std::map<std::string, OutputForm> output_forms{
    {"table", OutputForm::table}, {"json", OutputForm::json}, {"yaml", OutputForm::yaml}};

class Parser {
 public:
  explicit Parser(Arguments& arguments) : arguments_(arguments) {
    app_.require_subcommand(1);
    app_.footer(
        "Examples:\n"
        "  braid serve\n"
        "  braid serve --config braid.yaml --set listeners.mqtt.port=1884\n"
        "  braid topic create sensors --partitions 3\n"
        "  braid topic list -o json\n\n"
        "Commands log in with BRAID_USER and BRAID_PASSWORD, or BRAID_TOKEN.\n"
        "Exit codes: 0 ok, 1 error, 2 usage, 3 unhealthy, 4 not found.");
    add_serve();
    add_health();
    add_topic();
    add_vhost();
    add_policy();
    add_user();
    add_acl();
    add_cluster();
    add_settings();
    command(app_, "version", "Print the version", Command::version, "");
  }

  CLI::App& app() { return app_; }

 private:
  CLI::App* command(CLI::App& parent, const std::string& name, const std::string& text, Command which,
                    const std::string& examples) {
    auto* sub = parent.add_subcommand(name, text);
    sub->callback([this, which] { arguments_.command = which; });
    if (!examples.empty()) sub->footer("Examples:\n" + examples);
    return sub;
  }
  CLI::App* group(const std::string& name, const std::string& text) {
    auto* sub = app_.add_subcommand(name, text);
    sub->require_subcommand(1);
    return sub;
  }

  void add_settings_sources(CLI::App* sub) {
    sub->add_option("-c,--config", arguments_.settings_file, "A YAML file of settings")->type_name("FILE");
    // Not add_option()'s own splitting: a value may hold commas and brackets.
    sub->add_option("--set", arguments_.settings, "One setting; over the environment, which is over the file")
        ->type_name("NAME=VALUE")
        ->expected(1)
        ->take_all()
        ->allow_extra_args(false);
  }
  void add_output(CLI::App* sub) {
    sub->add_option("-o,--output", arguments_.output, "How to print: table, json or yaml")
        ->transform(CLI::Transformer(output_forms, CLI::ignore_case))
        ->type_name("FORM")
        ->option_text("FORM");
  }
  void add_broker(CLI::App* sub) {
    sub->add_option("--broker", arguments_.broker, "The broker's admin address (default " + arguments_.broker + ")")
        ->type_name("[https://]HOST:PORT");
    const auto file = [sub](const char* name, std::string& path, const char* text) {
      return sub->add_option(name, path, text)->check(CLI::ExistingFile.description(""))->type_name("FILE");
    };
    file("--ca", arguments_.tls.ca, "Who signed the broker's certificate (default: the system's authorities)");
    auto* certificate = file("--certificate", arguments_.tls.certificate, "For a broker that asks clients for one");
    certificate->needs(file("--key", arguments_.tls.key, "The key of that certificate")->needs(certificate));
  }
  void add_topic_name(CLI::App* sub) {
    sub->add_option("NAME", arguments_.topic, "The topic's name")->required()->type_name("");
  }

  void add_serve() {
    auto* serve = command(app_, "serve", "Run the broker until SIGTERM or SIGINT", Command::serve,
                          "  braid serve\n"
                          "  braid serve --set storage.path=/var/lib/braid --set log.level=debug\n"
                          "  BRAID_LISTENERS__MQTT__PORT=1884 braid serve --config braid.yaml\n"
                          "  braid serve --config braid.yaml --check");
    add_settings_sources(serve);
    serve->add_flag("--check", arguments_.check_only, "Only look for mistakes in the settings");
  }

  void add_health() {
    auto* health = command(app_, "health", "Ask a running broker whether it is well", Command::health,
                           "  braid health --broker 127.0.0.1:8080\n"
                           "  braid health accept");
    auto* accept = command(*health, "accept", "Accept the loss of damaged data: it is no alarm any more",
                           Command::health_accept, "  braid health accept");
    // The callback of the group runs last.
    health->callback([this, accept] {
      if (!accept->parsed()) arguments_.command = Command::health;
    });
    for (auto* sub : {health, accept}) {
      add_broker(sub);
      add_output(sub);
    }
  }

  void add_topic() {
    auto* topic = group("topic", "Create, list, describe and delete topics of a running broker");
    auto* create = command(*topic, "create", "Create a topic", Command::topic_create,
                           "  braid topic create sensors\n"
                           "  braid topic create sensors --partitions 6 --config retention.ms=3600000 "
                           "--config durability=os");
    add_topic_name(create);
    create->add_option("-p,--partitions", arguments_.partitions, "How many (default: kafka.default_partitions)")
        ->type_name("N")
        ->check(CLI::Range(std::int32_t{1}, std::numeric_limits<std::int32_t>::max()));
    create->add_option("--config", arguments_.topic_config, "A setting of the topic, under Kafka's name")
        ->type_name("NAME=VALUE")
        ->expected(1)
        ->take_all()
        ->allow_extra_args(false);
    auto* list = command(*topic, "list", "List the topics", Command::topic_list, "  braid topic list -o yaml");
    auto* describe = command(*topic, "describe", "Show a topic's partitions and settings", Command::topic_describe,
                             "  braid topic describe sensors");
    add_topic_name(describe);
    auto* remove = command(*topic, "delete", "Delete a topic and everything in it", Command::topic_delete,
                           "  braid topic delete sensors");
    add_topic_name(remove);
    for (auto* sub : {create, list, describe, remove}) {
      add_broker(sub);
      add_output(sub);
    }
  }

  void add_vhost() {
    auto* vhost = group("vhost", "Create, list and delete AMQP's virtual hosts");
    auto* create =
        command(*vhost, "create", "Create a virtual host", Command::vhost_create, "  braid vhost create tests");
    auto* list = command(*vhost, "list", "List the virtual hosts", Command::vhost_list, "  braid vhost list -o yaml");
    auto* remove = command(*vhost, "delete", "Delete a virtual host and everything in it", Command::vhost_delete,
                           "  braid vhost delete tests");
    for (auto* sub : {create, remove})
      sub->add_option("NAME", arguments_.vhost, "The virtual host's name")->required()->type_name("");
    for (auto* sub : {create, list, remove}) {
      add_broker(sub);
      add_output(sub);
    }
  }

  void add_policy() {
    auto* policy =
        group("policy", "Set, list and delete policies: rules for AMQP's queues and exchanges by their names");
    auto* set = command(*policy, "set", "Set a policy, or change the one of that name", Command::policy_set,
                        "  braid policy set limits --pattern '^jobs' --define max-length=100000 "
                        "--define overflow=reject-publish\n"
                        "  braid policy set dead --pattern . --apply-to queues --define dead-letter-exchange=dead "
                        "--priority 1");
    set->add_option("--pattern", arguments_.policy_pattern, "A regular expression that is looked for in the names")
        ->required()
        ->type_name("PATTERN");
    set->add_option("--define", arguments_.policy_definition, "A rule, under RabbitMQ's name")
        ->required()
        ->type_name("NAME=VALUE")
        ->expected(1)
        ->take_all()
        ->allow_extra_args(false);
    set->add_option("--apply-to", arguments_.policy_target,
                    "queues, classic_queues, quorum_queues, exchanges or all (default)")
        ->type_name("WHAT");
    set->add_option("--priority", arguments_.policy_priority, "Of all that match the highest counts (default 0)")
        ->type_name("N");
    auto* list = command(*policy, "list", "List the policies", Command::policy_list, "  braid policy list -o yaml");
    auto* remove =
        command(*policy, "delete", "Delete a policy", Command::policy_delete, "  braid policy delete limits");
    for (auto* sub : {set, remove})
      sub->add_option("NAME", arguments_.policy, "The policy's name")->required()->type_name("");
    for (auto* sub : {set, list, remove}) {
      sub->add_option("--vhost", arguments_.vhost, "The virtual host (default /)")->type_name("NAME");
      sub->add_flag("--operator", arguments_.policy_of_operator,
                    "Operator policies: limits that other policies and arguments cannot go beyond");
      add_broker(sub);
      add_output(sub);
    }
  }

  void add_user() {
    UserArguments& given = arguments_.user;
    auto* user = group("user", "Create, change, list and delete the users of all protocols");
    auto* create = command(*user, "create", "Create a user", Command::user_create,
                           "  braid user create ada --password-file ada.txt --role operators\n"
                           "  braid user create pump-7 --no-password --tenant plant");
    auto* set = command(*user, "set", "Change a user; what is not named stays", Command::user_set,
                        "  braid user set ada --password-file -");
    auto* list = command(*user, "list", "List the users", Command::user_list, "  braid user list -o yaml");
    auto* remove = command(*user, "delete", "Delete a user and its rules, and end its connections",
                           Command::user_delete, "  braid user delete ada");
    auto* token = command(*user, "token", "Print a new token for a user's scripts; the one before ends",
                          Command::user_token, "  export BRAID_TOKEN=$(braid user token deploy)");
    token->add_flag("--revoke", given.revoke_token, "End it, and make no other");
    auto* take = command(*user, "import", "Take over Mosquitto's password file", Command::user_import,
                         "  braid user import /etc/mosquitto/passwd");
    take->add_option("FILE", arguments_.file)->required()->type_name("");
    auto* reset = command(*user, "reset", "On a stopped broker's data: make an administrator with a new password",
                          Command::user_reset, "  braid user reset --config braid.yaml");
    reset->add_option("NAME", given.name, "The user's name (default admin)")->type_name("");
    add_settings_sources(reset);
    for (auto* sub : {create, set, remove, token})
      sub->add_option("NAME", given.name, "The user's name")->required()->type_name("");
    for (auto* sub : {create, set, reset})
      sub->add_option("--password-file", given.password_file,
                      "Its first line is the password; - reads the standard input")
          ->type_name("FILE");
    for (auto* sub : {create, set}) {
      sub->add_flag("--no-password", given.no_password, "It has a certificate, a key or a token instead")
          ->excludes("--password-file");
      sub->add_option("--role", given.roles, "Once for each; administrator and monitoring need no rules")
          ->type_name("NAME")
          ->expected(1)
          ->take_all()
          ->allow_extra_args(false);
      sub->add_option("--tenant", given.tenant, "It sees this virtual host and its names only")->type_name("NAME");
    }
    set->add_flag("--no-roles", given.no_roles, "Take all of its roles")->excludes("--role");
    set->add_flag("--no-tenant", given.no_tenant, "Bind it to none")->excludes("--tenant");
    for (auto* sub : {create, set, list, remove, token, take}) {
      add_broker(sub);
      add_output(sub);
    }
  }

  void add_acl() {
    RuleArguments& given = arguments_.rule;
    auto* acl = group("acl", "Say who may do what, over all protocols");
    auto* allow = command(*acl, "allow", "Add a rule that allows", Command::acl_allow,
                          "  braid acl allow ada read,write 'topic:orders*'\n"
                          "  braid acl allow role:devices write 'mqtt:sensors/%u/#' --from 10.0.0.0/8\n"
                          "  braid acl allow worker all 'queue:~^jobs' --vhost dev");
    auto* deny = command(*acl, "deny", "Add a rule that denies; it wins over all others", Command::acl_deny,
                         "  braid acl deny '*' delete 'topic:*'");
    auto* remove = command(*acl, "remove", "Remove a rule", Command::acl_remove,
                           "  braid acl remove allow ada write 'topic:orders*'");
    remove->add_option("EFFECT", given.effect, "allow or deny")->required()->type_name("");
    auto* list = command(*acl, "list", "List the rules", Command::acl_list, "  braid acl list -o json");
    auto* test = command(*acl, "test", "Say whether a user may, and which rule decides; exit code 1 if not",
                         Command::acl_test, "  braid acl test ada write topic:orders");
    test->add_option("USER", given.subject)->required()->type_name("");
    test->add_option("--client-id", given.client_id, "For rules with %c")->type_name("ID");
    auto* take = command(*acl, "import", "Add the rules of Mosquitto's ACL file", Command::acl_import,
                         "  braid acl import /etc/mosquitto/acl");
    take->add_option("FILE", arguments_.file)->required()->type_name("");
    auto* give =
        command(*acl, "export", "Print MQTT's rules as such a file", Command::acl_export, "  braid acl export > acl");
    for (auto* sub : {allow, deny, remove})
      sub->add_option("SUBJECT", given.subject, "A user, role:NAME, or * for everybody")->required()->type_name("");
    for (auto* sub : {allow, deny, remove, test}) {
      sub->add_option("VERB", given.verbs,
                      "read, write, create, delete, alter, describe, describe_configs, alter_configs, configure, all")
          ->required()
          ->type_name("");
      sub->add_option("RESOURCE", given.resource,
                      "cluster, or KIND:NAME of topic, group, transactional_id, mqtt, queue, exchange, routing_key")
          ->required()
          ->type_name("");
      sub->add_option("--from", given.from, "Where the client is")->type_name("ADDRESS[/BITS]");
      sub->add_option("--vhost", given.vhost, "Of a queue, an exchange or a routing key (default /)")
          ->type_name("NAME");
      sub->add_option("--exchange", given.exchange, "Of a routing key")->type_name("NAME");
    }
    for (auto* sub : {allow, deny, remove, list, test, take, give}) {
      add_broker(sub);
      add_output(sub);
    }
  }

  void add_cluster() {
    ClusterArguments& given = arguments_.cluster;
    auto* cluster = group("cluster", "See how a cluster is, and let nodes join it");
    auto* status = command(*cluster, "status", "Show leader, nodes and problems, as the node that is asked sees them",
                           Command::cluster_status, "  braid cluster status -o json");
    auto* token = command(
        *cluster, "join-token", "Print a token for new nodes; a node alone becomes a cluster",
        Command::cluster_join_token,
        "  braid serve --set node.id=2 --set cluster.join_token=$(braid cluster join-token --broker first:8080)");
    token->add_option("--valid-for", given.valid_for, "How long nodes can join with it (default 1h)")
        ->type_name("DURATION");
    token->add_option("--host", given.host, "Of a node alone: where the others will reach it, for good")
        ->type_name("HOST");
    auto* recover = command(*cluster, "recover", "On a stopped node whose majority is gone for good: go on alone",
                            Command::cluster_recover, "  braid cluster recover --config braid.yaml");
    add_settings_sources(recover);
    recover->add_flag("--force", given.by_force, "Do it; without, it says what may be lost");

    auto* node = group("node", "List and remove the nodes of a cluster");
    auto* list = command(*node, "list", "List the nodes", Command::node_list, "  braid node list");
    auto* one =
        command(*node, "status", "Show a node, and what it waits for", Command::node_status, "  braid node status 2");
    one->add_option("ID", given.node, "Its node.id (default: the one that is asked)")->type_name("");
    auto* remove = command(*node, "remove", "Take a node out for good, dead or alive", Command::node_remove,
                           "  braid node remove 3");
    remove->add_option("ID", given.node, "Its node.id")->required()->type_name("");
    remove->add_flag("--force", given.by_force, "Also the data node of shards that have no majority without it");
    for (auto* sub : {status, token, list, one, remove}) {
      add_broker(sub);
      add_output(sub);
    }
  }

  void add_settings() {
    auto* settings = group("settings", "Show what can be set and what is; change what all nodes share");
    auto* show = command(*settings, "show", "Print every setting, its value, and where that comes from",
                         Command::settings_show, "  braid settings show --config braid.yaml");
    add_settings_sources(show);
    add_output(show);
    auto* list = command(*settings, "list", "List the shared settings of a running broker", Command::settings_list,
                         "  braid settings list");
    auto* set = command(*settings, "set", "Change shared settings on all nodes, while they run", Command::settings_set,
                        "  braid settings set topic_defaults.retention 3d\n"
                        "  braid settings set kafka.default_partitions=6 'routes=[{filter: plant/#, topic: sensors}]'");
    // The first two by themselves: of a list the library would take a value in brackets apart.
    set->add_option("NAME", arguments_.setting, "A setting; or NAME=VALUE, as many as have to change together")
        ->required()
        ->type_name("");
    set->add_option_function<std::string>("VALUE", [this](const std::string& word) { arguments_.setting_value = word; })
        ->type_name("");
    set->add_option("MORE", arguments_.settings)->type_name("");
    auto* reset = command(*settings, "reset", "Take back what was set: to the default, or on a node alone to its own",
                          Command::settings_reset, "  braid settings reset topic_defaults.retention");
    reset->add_option("NAMES", arguments_.settings)->required()->type_name("");
    for (auto* sub : {list, set, reset}) {
      add_broker(sub);
      add_output(sub);
    }
    command(*settings, "reference", "Print the reference page of all settings", Command::settings_reference,
            "  braid settings reference > docs/settings.md");
    auto* metrics = group("metrics", "Say what a broker tells of itself at /metrics");
    command(*metrics, "reference", "Print the reference page of all metrics", Command::metrics_reference,
            "  braid metrics reference > docs/metrics.md");
  }

  Arguments& arguments_;
  CLI::App app_{"Braid: one broker that MQTT, Kafka and AMQP clients share.", "braid"};
};

}  // namespace

ParsedArguments parse_arguments(int count, const char* const* words, std::ostream& out, std::ostream& err) {
  ParsedArguments parsed;
  Parser parser(parsed.arguments);
  try {
    parser.app().parse(count, words);
  } catch (const CLI::ParseError& error) {
    // CLI11's way to say "help was asked for" as well as "this makes no sense".
    const bool is_help = parser.app().exit(error, out, err) == static_cast<int>(CLI::ExitCodes::Success);
    parsed.exit_code = is_help ? exit_code::ok : exit_code::usage;
  }
  return parsed;
}

}  // namespace braid
