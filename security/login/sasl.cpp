// Braid, Apache-2.0.
#include "security/login/sasl.hpp"

#include "security/text.hpp"

namespace braid::security {

namespace {

constexpr std::size_t kMaxScramBytes = 2048;

/// "x=VALUE," off the front; empty when it is another.
std::string_view take_attribute(std::string_view& message, char name) {
  const std::string_view pair = take_until(message, ',');
  return pair.size() > 2 && pair[0] == name && pair[1] == '=' ? pair.substr(2) : std::string_view();
}

/// ',' and '=' are escaped in a name (RFC 5802, 5.1).
std::optional<std::string> unescape_name(std::string_view text) {
  std::string name;
  while (!text.empty()) {
    const bool comma = text.starts_with("=2C");
    if (text.front() == '=' && !comma && !text.starts_with("=3D")) return std::nullopt;
    name += comma ? ',' : text.front();
    text.remove_prefix(text.front() == '=' ? 3 : 1);
  }
  return name;
}

/// The GS2 header off the front (RFC 5801, section 4): as whom the client wants to act, which may be empty.
std::optional<std::string> take_header(std::string_view& message) {
  const std::string_view binding = take_until(message, ','), as = take_until(message, ',');
  if ((binding != "n" && binding != "y") || !(as.empty() || as.starts_with("a="))) return std::nullopt;
  return unescape_name(as.substr(as.empty() ? 0 : 2));
}

Claim read_bearer(std::string_view message) {
  const auto as = take_header(message);
  while (as && !message.empty()) {
    std::string_view pair = take_until(message, '\1');
    const std::string_view name = take_until(pair, ' ');
    if (name == "auth=Bearer" || name == "auth=bearer") return {Claim::By::token, *as, std::string(pair)};
  }
  return {};
}

}  // namespace

std::optional<Mechanism> parse_mechanism(std::string_view name) {
  const auto at = std::find(std::begin(kMechanismNames), std::end(kMechanismNames), name);
  if (at == std::end(kMechanismNames)) return std::nullopt;
  return static_cast<Mechanism>(at - std::begin(kMechanismNames));
}

Claim read_plain(std::string_view message) {
  if (std::count(message.begin(), message.end(), '\0') != 2) return {};
  const std::string_view as = take_until(message, '\0'), user = take_until(message, '\0');
  if (!as.empty() && as != user) return {};
  return {Claim::By::password, std::string(user), std::string(message)};
}

/// Keys that no password fits. Users differ in their iterations, and Kafka's tools choose salts of letters and digits:
/// so they take after those of some user.
static ScramKeys made_up_keys(Hash hash, const Accounts& accounts, const std::string& name, std::uint32_t iterations) {
  constexpr std::string_view letters = "0123456789abcdefghijklmnopqrstuvwxyz";
  std::string salt = hmac_of(hash, accounts.secret, name);
  const ScramKeys* model =
      accounts.some_keys(hash, static_cast<std::uint8_t>(hmac_of(hash, accounts.secret, salt).back()));
  const std::size_t bytes = model ? model->salt.size() : kSaltBytes;
  while (salt.size() < bytes) salt += hmac_of(hash, accounts.secret, '+' + salt);
  salt.resize(bytes);
  if (model && model->salt.find_first_not_of(letters) == std::string::npos)
    for (char& each : salt) each = letters[static_cast<std::uint8_t>(each) % letters.size()];
  const std::string unguessable = random_bytes(digest_bytes(hash));
  return {model ? model->iterations : iterations, std::move(salt), unguessable, unguessable};
}

SaslExchange::Step SaslExchange::step(std::string_view message, const Accounts& accounts) {
  if (message.size() > kLoginFrameBytes) return {Claim{}};
  if (mechanism_ == Mechanism::plain) return {read_plain(message)};
  if (mechanism_ == Mechanism::oauthbearer) return {read_bearer(message)};
  if (message.size() > kMaxScramBytes) return {Claim{}};
  return transcript_.empty() ? scram_first(message, accounts) : scram_final(message);
}

SaslExchange::Step SaslExchange::scram_first(std::string_view message, const Accounts& accounts) {
  std::string_view rest = message;
  const auto as = take_header(rest);
  const std::string_view bare = rest;
  user_ = unescape_name(take_attribute(rest, 'n')).value_or("");
  const std::string_view their_nonce = take_attribute(rest, 'r');
  if (!as || user_.empty() || their_nonce.empty() || (!as->empty() && *as != user_)) return {Claim{}};

  // Who does not exist has a salt too, always the same one, and fails where a wrong password does.
  keys_ = made_up_keys(hash(), accounts, user_, iterations_);
  if (const User* user = accounts.find_user(user_); user && user->password.keys_for(hash())) {
    keys_ = *user->password.keys_for(hash());
    stamp_ = user->password.stamp();
  }
  header_ = message.substr(0, message.size() - bare.size());
  nonce_.insert(0, their_nonce);
  std::string challenge = "r=" + nonce_ + ",s=" + to_base64(keys_.salt) + ",i=" + std::to_string(keys_.iterations);
  transcript_ = std::string(bare) + ',' + challenge + ',';
  return {std::nullopt, std::move(challenge)};
}

SaslExchange::Step SaslExchange::scram_final(std::string_view message) const {
  const Claim wrong{Claim::By::nothing, user_};
  const std::size_t proof_at = message.rfind(",p=");
  if (proof_at == std::string_view::npos) return {wrong};
  const std::string signed_text = transcript_ + std::string(message.substr(0, proof_at));
  std::string client_key = from_base64(message.substr(proof_at + 3)).value_or("");
  // librdkafka before 2.6.1 puts its own part of the nonce in front once more.
  if (take_attribute(message, 'c') != to_base64(header_) || !take_attribute(message, 'r').ends_with(nonce_) ||
      client_key.size() != digest_bytes(hash()))
    return {wrong};
  const std::string signature = hmac_of(hash(), keys_.stored_key, signed_text);
  for (std::size_t i = 0; i < client_key.size(); ++i) client_key[i] ^= signature[i];
  if (!same_secret(digest(hash(), client_key), keys_.stored_key)) return {wrong};
  return {Claim{Claim::By::scram, user_, stamp_}, "v=" + to_base64(hmac_of(hash(), keys_.server_key, signed_text))};
}

}  // namespace braid::security
