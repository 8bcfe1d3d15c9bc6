// Braid, Apache-2.0.
//
// Any bytes as the messages of a SASL exchange, and as a token: without the password or the issuer's key nobody gets
// in.
#include <cstdlib>

#include "security/login/sasl.hpp"
#include "security/login/verifier.hpp"
#include "security/text.hpp"

using namespace braid;
using namespace braid::security;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const SecuritySettings settings;
  static Verifier verifier(settings);
  static const KeySet keys = *KeySet::parse(R"({"keys": [
{"kty": "EC", "crv": "P-256", "x": "cgVb9G3G2FkgbzEErNNNtjMJEl1WTcXxdG4lWjw6r2g", "y": "XVBAe7eSf7-2WXbnUo6vEpx9fqlyWT_jqZP2roQp4qo"},
{"kty": "RSA", "key_ops": ["verify"], "n": "xNMOgHzHbszPoNQz9nPpyFQbER7CfDraEkqPoWwG_FSSoKjXLGCw_27IvOoz6e9OfU3w03DeWSsDkuINw4wWkI9eNvPNSDF40aukBvxMuTUgmeFLjJkIyidm4Row_7lCd76-8qnoz3n7B8_Oqyn4RdWQMLbxxyNErgqnmYZ2hisKFDRRIUb-84RcqWdp0-S9lsGZQtVmOM_MSe2MD-1LD-CfuPx8DJqqw3UBdKV2f3uTqV9d5sESP7YzhQof0GQi7u0ZM0KNivBiB2U6EgCWnEhamWspFadg41QniTXP6PCb6ONbrrznJhDajMMf2aOdXmjF9zYg2w3KF4W5EaYD5w", "e": "AQAB"}]})");
  static const AccountsRef accounts = [] {
    auto made = std::make_shared<Accounts>();
    User user{.password = Password::of(random_word(), kLeastIterations)};
    make_token("user", user);
    if (!made->put_user("user", user)) std::abort();
    return made;
  }();

  const std::string_view input(reinterpret_cast<const char*>(data), size);
  if (keys.verify(input, settings.jwt, 0)) std::abort();
  for (const std::string_view name : kMechanismNames) {
    SaslExchange exchange(*parse_mechanism(name), kLeastIterations, "ours");
    std::string_view rest = input;
    auto step = exchange.step(take_until(rest, '\n'), *accounts);
    if (!step.claim) step = exchange.step(rest, *accounts);
    if (!step.claim) std::abort();
    if (const auto verdict = verifier.recall({*step.claim, accounts}); verdict && verdict->is == Verdict::Is::accepted)
      std::abort();
  }
  return 0;
}
