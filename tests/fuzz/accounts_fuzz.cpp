// Braid, Apache-2.0.
//
// Any bytes as an export, an ACL file and a password file: whatever is taken comes back from the catalog as it was.
#include <cstdlib>

#include "codecs/tls/peer.hpp"
#include "security/rights.hpp"
#include "security/spellings/mosquitto.hpp"
#include "security/spellings/rabbitmq.hpp"
#include "security/stored_accounts.hpp"

using namespace braid;
using namespace braid::security;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string input(reinterpret_cast<const char*>(data), size);
  Accounts taken, restored;
  std::vector<std::string> left_out;
  (void)tls::parse_shared_keys({"keys", input});
  (void)import_mosquitto_acl(taken, input);
  (void)import_mosquitto_passwords(taken, input);
  (void)import_accounts(taken, parse_json(input).value_or({}), kLeastIterations, left_out);
  for (const StoredChange& change : changes_between({}, taken))
    if (!restore(restored, change.key, *change.value)) std::abort();
  if (!changes_between(taken, restored).empty()) std::abort();

  Accounts again;
  if (!import_mosquitto_acl(again, export_mosquitto_acl(taken))) std::abort();
  const Rights rights(complete({"ada"}, taken), *AddressRange::parse("10.0.0.1"), taken);
  for (const Kind kind : {Kind::topic, Kind::mqtt, Kind::queue})
    rights.decide(Verb::read, {kind, "a/b", is_of_vhost(kind) ? "/" : ""});
  return 0;
}
