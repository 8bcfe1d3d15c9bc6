// Braid, Apache-2.0.
#include "connect/kinesis/service.hpp"

#include <algorithm>

#include "objects/names.hpp"

namespace braid::connect::kinesis {
namespace {

constexpr std::size_t kLongestKey = 128;

bool has_any(std::string_view text, std::initializer_list<std::string_view> words) {
  return std::any_of(words.begin(), words.end(), [&](std::string_view word) { return text.find(word) != text.npos; });
}

bool is_of_message(std::string_view code) {
  return has_any(code, {"Validation", "InvalidArgument", "InvalidParameter", "InvalidMessageContents",
                        "BatchRequestTooLong", "Serialization"});
}

std::string code_of(const http::HttpAnswer& answer) {
  std::string_view xml = answer.body.view();
  return xml.starts_with('<') ? std::string(objects::next_element(xml, "Code").value_or(""))
                              : http::json_of(answer).text("__type");
}

}  // namespace

StoreSetting login_of(const Options& options) {
  StoreSetting setting = http::credential_setting(options, StoreKind::s3);
  setting.user = options.text("access_key");
  setting.secret = options.text("secret_key");
  setting.session_token = options.text("session_token");
  return setting;
}

ServiceSink::ServiceSink(const Task& task, const Service& service, bool has_keys_once)
    : BulkSink(task, {service.most_count, service.most_bytes, has_keys_once}),
      service_(service),
      record_(task.options),
      key_(task.options.text("key")),
      credentials_(login_of(task.options), http::patience_of(task), http::store_extras(task.options)) {}

http::HttpAnswer ServiceSink::call(std::string_view action, const std::string& members) const {
  const Options& options = task_.options;
  const auto credential = credentials_.get();
  if (!credential) throw Unavailable(credential.error().text);
  const objects::AwsKeys keys{options.text("region"), std::string(service_.name), credential->user, credential->secret,
                              credential->session_token};
  const std::string url = options.text("url").empty() ? "https://" + keys.service + '.' + keys.region + ".amazonaws.com"
                                                      : options.text("url");
  http::HttpRequest request{.method = "POST", .url = http::address_of(url, "/"), .signed_with = &keys};
  if (service_.prefix.empty()) {
    request.headers.emplace_back("Content-Type: application/x-www-form-urlencoded");
    return http::exchange(
        task_, std::move(request),
        "Action=" + std::string(action) + "&Version=" + std::string(service_.version) + '&' + members);
  }
  request.headers.push_back("Content-Type: application/x-amz-json-" + std::string(service_.version));
  request.headers.push_back("X-Amz-Target: " + std::string(service_.prefix) + '.' + std::string(action));
  return http::exchange(task_, std::move(request), '{' + members + '}');
}

std::string ServiceSink::target() const {
  const std::string& name = task_.options.text("target");
  if (service_.prefix.empty()) return std::string(service_.target) + '=' + objects::percent_encoded(name);
  return to_json(service_.target) + ':' + to_json(name);
}

http::HttpAnswer ServiceSink::describe() const {
  http::HttpAnswer answer = call(service_.describes, target());
  if (!has_any(code_of(answer), {"AccessDenied", "AuthorizationError"})) http::expect_done(answer);
  return answer;
}

http::Leftover ServiceSink::failure_of(const http::HttpAnswer& answer, std::size_t count) {
  const std::string code = code_of(answer);
  if (answer.status == 413 || is_of_message(code)) throw Refused(http::summary_of(answer));
  if (!has_any(code, {"Throttl", "LimitExceeded", "ThroughputExceeded", "ServiceUnavailable"}))
    throw Unavailable(http::summary_of(answer));
  return http::put_off_by(answer, count);
}

void ServiceSink::note_failure(http::Leftover& left, std::size_t place, const std::string& code,
                               const std::string& message) {
  left.why = (code + ": " + message).substr(0, 400);
  if (is_of_message(code))
    left.rejected.push_back({place, left.why});
  else
    left.put_off.push_back(place);
}

std::string ServiceSink::key_of(const ItemView& item) const {
  std::string key = task_.options.text("key").empty() ? item.item().key.value_or("") : key_.text(item);
  if (key.empty()) key = item.item().topic + '+' + std::to_string(item.item().partition);
  const bool is_plain =
      key.size() <= kLongestKey && std::all_of(key.begin(), key.end(), [](char c) { return c > ' ' && c <= '~'; });
  return is_plain ? key : objects::hex_of(http::sha256_of(key));
}

}  // namespace braid::connect::kinesis
