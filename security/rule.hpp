// Braid, Apache-2.0.
//
// The one language of rules (docs/security.md). Kafka's ACLs, RabbitMQ's permissions and Mosquitto's ACL files are
// spellings of it.
//
//   allow role:devices write mqtt:sensors/%c/# from 10.0.0.0/8
//   deny  *            read  topic:payroll*
#pragma once

#include <optional>
#include <string>

#include "config/json.hpp"
#include "security/address_range.hpp"
#include "security/pattern.hpp"

namespace braid::security {

/// With Kafka's numbers for its operations.
enum class Verb : std::int8_t {
  all = 2,
  read,   ///< fetch, subscribe, consume, join a group
  write,  ///< produce, publish
  create,
  remove,
  alter,  ///< on the cluster: administer
  describe,
  cluster_action,
  describe_configs,
  alter_configs,
  idempotent_write,
  configure = 64,  ///< declare and delete a queue or an exchange
  replay,          ///< read the stored records of MQTT topics; it includes `read`
};

/// Likewise for its types of resources.
enum class Kind : std::int8_t {
  topic = 2,
  group,
  cluster,
  transactional_id,
  mqtt = 64,
  queue,
  exchange,
  routing_key,  ///< of one topic exchange: RabbitMQ's topic permission
};

/// What somebody asks for, in that client's own words (model/tenant.hpp).
struct Resource {
  Kind kind = Kind::cluster;
  std::string_view name = {};
  std::string_view vhost = {};     ///< of a queue, an exchange, a routing key
  std::string_view exchange = {};  ///< of a routing key
};
inline constexpr Resource kCluster;

/// Whom a rule is for: this, "user:NAME" or "role:NAME".
inline constexpr std::string_view kEverybody = "*";
inline std::string user_subject(std::string_view name) {
  return std::string("user:").append(name);
}
inline std::string role_subject(std::string_view name) {
  return std::string("role:").append(name);
}
/// Of a user or a role: 1 to 255 bytes of UTF-8 without control characters, and not "*".
bool is_valid_name(std::string_view name);

struct Rule {
  Kind kind = Kind::cluster;
  Pattern names = {};
  Verb verb = Verb::all;
  bool allows = false;
  AddressRange from = {};
  std::string vhost = {};  ///< as in a Resource; "*": any
  std::string exchange = {};
  friend auto operator<=>(const Rule&, const Rule&) = default;
};
struct SubjectRule {
  std::string subject;
  Rule rule;
};

constexpr bool is_of_vhost(Kind kind) {
  return kind >= Kind::queue;
}
std::string_view to_string(Verb verb);
std::string_view to_string(Kind kind);
/// Also the protocols' own words: publish, subscribe, declare ...
std::optional<Verb> parse_verb(std::string_view word);
std::optional<Kind> parse_kind(std::string_view word);
/// "topic:orders"; long names are cut.
std::string to_string(const Resource& resource);
/// As above.
std::string to_string(std::string_view subject, const Rule& rule);

/// {"effect", "subject", "verb", "resource", and where they say anything "from", "vhost", "exchange"}
Json to_json_object(std::string_view subject, const Rule& rule);
/// Refuses what could never apply, a misspelt field too: a deny that is taken has to deny. The error is a sentence.
Result<SubjectRule, std::string> read_rule(const Json& object);
/// Returns why a new ACL cannot be meant as it is written, or an empty text. Such a deny would deny nothing.
std::string typing_error_in(const SubjectRule& it);

}  // namespace braid::security
