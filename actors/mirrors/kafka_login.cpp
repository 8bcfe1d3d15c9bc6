// Braid, Apache-2.0.
#include "actors/mirrors/kafka_login.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "actors/mirrors/source.hpp"
#include "config/units.hpp"
#include "objects/http.hpp"
#include "security/crypto.hpp"

namespace braid::mirrors {
namespace {

using security::hmac_of;

/// Returns the value of an attribute of a SCRAM message, such as "r=".
std::string attribute_of(const std::string& message, std::string_view name) {
  const std::string padded = ',' + message + ',';
  const std::size_t at = padded.find(',' + std::string(name));
  if (at == std::string::npos) throw Failure("the source's SCRAM message is malformed");
  const std::size_t begin = at + 1 + name.size();
  return padded.substr(begin, padded.find(',', begin) - begin);
}

std::string scram_name(const std::string& user) {
  std::string name;
  for (const char each : user) name += each == '=' ? "=3D" : each == ',' ? "=2C" : std::string(1, each);
  return name;
}

std::string in_hexadecimal(std::string_view bytes) {
  std::string text;
  for (const char each : bytes) text += fmt::format("{:02x}", static_cast<unsigned char>(each));
  return text;
}

}  // namespace

KafkaLogin::KafkaLogin(const Definition& definition, const std::atomic<bool>& is_ending)
    : definition_(definition),
      is_ending_(is_ending),
      // With a reader of its own, a key is never taken for a reference to a file.
      aws_credentials_(definition.aws, {kTimeoutMs, &is_ending},
                       {.read_file = [](const std::string& path) { return objects::read_credential_file({}, path); }}) {
}

std::string KafkaLogin::mechanism() const {
  return definition_.mechanism.empty() && !definition_.user.empty() ? "PLAIN" : definition_.mechanism;
}

void KafkaLogin::log_in(const std::string& host, const Exchange& exchange) try {
  if (mechanism() == "PLAIN") return void(exchange('\0' + definition_.user + '\0' + definition_.password));
  if (mechanism() == kIamMechanism) return void(exchange(iam_request(host)));
  if (mechanism() != kBearerMechanism) return log_in_by_scram(exchange);
  // By RFC 7628, a server answers a token that it accepts with nothing, and any other with the reason.
  if (const std::string refusal = exchange("n,,\1auth=Bearer " + bearer_token() + "\1\1"); !refusal.empty())
    throw Failure("the source has refused the token: " + refusal);
} catch (const Failure&) {
  renew_token_ms_ = 0;
  aws_credentials_.note_refusal();
  throw;
}

/// It follows RFC 5802.
void KafkaLogin::log_in_by_scram(const Exchange& exchange) const {
  const security::Hash hash = mechanism() == "SCRAM-SHA-256" ? security::Hash::sha256 : security::Hash::sha512;
  const std::string nonce = security::random_word(), first = "n=" + scram_name(definition_.user) + ",r=" + nonce;
  const std::string challenge = exchange("n,," + first), nonces = attribute_of(challenge, "r=");
  const auto salt = security::from_base64(attribute_of(challenge, "s="));
  const std::int64_t iterations = parse_integer(attribute_of(challenge, "i=")).value_or(0);
  if (!nonces.starts_with(nonce) || !salt || iterations < 1 || iterations > 1'000'000)
    throw Failure("the source's SCRAM message is malformed");
  const std::string salted =
      security::stretch(hash, definition_.password, *salt, static_cast<std::uint32_t>(iterations));
  const std::string last = "c=biws,r=" + nonces, signed_text = first + ',' + challenge + ',' + last;
  std::string proof = hmac_of(hash, salted, "Client Key");
  const std::string signature = hmac_of(hash, security::digest(hash, proof), signed_text);
  for (std::size_t i = 0; i < proof.size(); ++i) proof[i] = static_cast<char>(proof[i] ^ signature[i]);
  const std::string verifier = attribute_of(exchange(last + ",p=" + security::to_base64(proof)), "v=");
  if (verifier != security::to_base64(hmac_of(hash, hmac_of(hash, salted, "Server Key"), signed_text)))
    throw Failure("the source has not proved that it knows the password");
}

/// The token comes from a file, or by the client credentials grant of RFC 6749.
std::string KafkaLogin::bearer_token() {
  if (!definition_.token_file.empty()) {
    auto token = objects::read_credential_file({}, definition_.token_file);
    if (!token) throw Failure("token_file: " + token.error().text);
    return std::move(*token);
  }
  if (time_of_day_ms() < renew_token_ms_) return token_;
  using objects::percent_encoded;
  const Bytes form = Bytes::copy("grant_type=client_credentials" +
                                 (definition_.scope.empty() ? "" : "&scope=" + percent_encoded(definition_.scope)));
  const std::string client =
      security::to_base64(percent_encoded(definition_.user) + ':' + percent_encoded(definition_.password));
  const objects::HttpRequest request{
      .method = "POST",
      .url = definition_.token_url,
      .headers = {"Content-Type: application/x-www-form-urlencoded", "Authorization: Basic " + client},
      .body = {&form, 1},
      .most_bytes = 1 << 20};
  const auto answer = objects::send_http({}, {kTimeoutMs, &is_ending_}, request);
  if (!answer) throw Failure("token_url: " + answer.error().text);
  const Json issued = parse_json(answer->body.view()).value_or({});
  if (!answer->is_done() || issued.text("access_token").empty())
    throw Failure(
        fmt::format("token_url: it has answered {} without a token: {}", answer->status, issued.text("error")));
  renew_token_ms_ = time_of_day_ms() + 1000 * std::clamp<std::int64_t>(integer_of(issued, "expires_in"), 0, 86'400) / 2;
  return token_ = issued.text("access_token");
}

/// It has the parameters of a request for the action kafka-cluster:Connect, presigned by AWS Signature Version 4.
std::string KafkaLogin::iam_request(const std::string& host) {
  const auto keys = aws_credentials_.get();
  if (!keys) throw Failure("the credentials for IAM: " + keys.error().text);
  constexpr security::Hash kHash = security::Hash::sha256;
  const std::string time = fmt::format("{:%Y%m%dT%H%M%SZ}", fmt::gmtime(time_of_day_ms() / 1000));
  const std::vector<std::string> scope_parts{time.substr(0, time.find('T')), definition_.aws.region, "kafka-cluster",
                                             "aws4_request"};
  const std::string scope = fmt::format("{}", fmt::join(scope_parts, "/")), algorithm = "AWS4-HMAC-SHA256";
  std::map<std::string, std::string> parameters{{"Action", "kafka-cluster:Connect"},
                                                {"X-Amz-Algorithm", algorithm},
                                                {"X-Amz-Credential", keys->user + '/' + scope},
                                                {"X-Amz-Date", time},
                                                {"X-Amz-Expires", "900"},
                                                {"X-Amz-SignedHeaders", "host"}};
  if (!keys->session_token.empty()) parameters["X-Amz-Security-Token"] = keys->session_token;
  Json::Object message{{"version", "2020_10_22"}, {"host", host}, {"user-agent", "braid-mirror"}};
  std::string query;
  for (const auto& [name, value] : parameters) {
    query.append(query.empty() ? "" : "&").append(name).append("=").append(objects::percent_encoded(value));
    std::string field = name;
    std::ranges::transform(field, field.begin(), [](unsigned char each) { return std::tolower(each); });
    message.emplace_back(std::move(field), value);
  }
  const auto digest = [](std::string_view text) { return in_hexadecimal(security::digest(kHash, text)); };
  const std::string request = fmt::format("GET\n/\n{}\nhost:{}\n\nhost\n{}", query, host, digest(""));
  std::string key = "AWS4" + keys->secret;
  for (const std::string& part : scope_parts) key = hmac_of(kHash, key, part);
  const std::string signed_text = fmt::format("{}\n{}\n{}\n{}", algorithm, time, scope, digest(request));
  message.emplace_back("x-amz-signature", in_hexadecimal(hmac_of(kHash, key, signed_text)));
  return to_json(message);
}

}  // namespace braid::mirrors
