// Braid, Apache-2.0.
#include "actors/mirrors/json_api.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "config/config_list.hpp"
#include "security/crypto.hpp"

namespace braid::mirrors {
namespace {

constexpr std::size_t kMaxListed = 1'000'000;

std::string path_of(const LocalAdminRequest& request) {
  std::string path;
  for (const std::string& segment : request.path) path.append("/").append(objects::percent_encoded(segment));
  return path;
}

[[noreturn]] void throw_refusal(const LocalAdminRequest& request, const JsonApi::Answer& answer) {
  throw Failure(request.method + ' ' + path_of(request) + ": " + answer.reason());
}

}  // namespace

std::string JsonApi::Answer::reason() const {
  const std::string text = body.find("detail") ? body.text("detail") : body.text("message");
  return text.empty() ? "status " + std::to_string(status) : text.substr(0, 500);
}

Json JsonApi::ask(const LocalAdminRequest& request) {
  Answer answer = exchange(request);
  if (!answer.is_done()) throw_refusal(request, answer);
  return std::move(answer.body);
}

std::vector<Json> JsonApi::list(const std::string& things) {
  std::vector<Json> all;
  LocalAdminRequest request{"GET", {"api", "v1", things}, {{"limit", "1000"}}};
  do {
    const Json page = ask(request);
    if (!page.find(things) || !page.items("unanswered_nodes").empty() || all.size() > kMaxListed)
      throw Failure("the list of " + things + " is incomplete, or the server is not a Braid");
    all.insert(all.end(), page.items(things).begin(), page.items(things).end());
    request.query["after"] = page.text("next");
  } while (!request.query["after"].empty());
  return all;
}

Topics JsonApi::list_topics() {
  Topics topics;
  for (const Json& each : list("topics")) {
    if (each.find("internal") && *each.find("internal") == Json(true)) continue;
    topics[each.text("name")] = {each.text("id"), static_cast<std::int32_t>(integer_of(each, "partitions")),
                                 texts_of(each, "config").value_or(TopicConfig())};
  }
  return topics;
}

RemoteApi::RemoteApi(const Definition& definition, const std::atomic<bool>& is_ending)
    : RemoteApi(definition, definition.from, definition.user, definition.password, is_ending) {}

RemoteApi::RemoteApi(const Definition& definition, const std::string& urls, const std::string& user,
                     const std::string& password, const std::atomic<bool>& is_ending)
    : urls_(split_config_list(urls)),
      authorization_(user.empty() ? "" : "Authorization: Basic " + security::to_base64(user + ':' + password)),
      tls_{definition.ca, definition.certificate, definition.key},
      is_ending_(is_ending) {}

objects::HttpAnswer RemoteApi::send(const LocalAdminRequest& request) {
  const std::string text = request.body == Json() ? "" : to_json(request.body);
  const Bytes body = Bytes::literal(text);
  objects::HttpRequest http{request.method.c_str(), path_of(request), {"Content-Type: application/json", "Expect:"}};
  char separator = '?';
  for (const auto& [name, value] : request.query)
    http.url.append(1, std::exchange(separator, '&')).append(name).append("=").append(objects::percent_encoded(value));
  if (!authorization_.empty()) http.headers.push_back(authorization_);
  if (!text.empty()) http.body = {&body, 1};
  http.most_bytes = kMaxAnswerBytes;
  const std::string target = http.url;
  return choice_.try_each(kTimeoutMs, [&](std::size_t index, std::int64_t patience_ms) {
    const std::string url = urls_[index].substr(0, urls_[index].find_last_not_of('/') + 1);
    http.url = url + target;
    auto answer = objects::send_http(tls_, {patience_ms, &is_ending_}, http);
    if (!answer) throw Failure(url + ": " + answer.error().text);
    if (answer->status >= 500)
      throw_refusal(request, {static_cast<int>(answer->status), parse_json(answer->body.view()).value_or({})});
    return std::move(*answer);
  });
}

JsonApi::Answer RemoteApi::exchange(const LocalAdminRequest& request) {
  const objects::HttpAnswer answer = send(request);
  return {static_cast<int>(answer.status), parse_json(answer.body.view()).value_or({})};
}

Bytes RemoteApi::ask_for_bytes(const LocalAdminRequest& request) {
  objects::HttpAnswer answer = send(request);
  if (!answer.is_done())
    throw_refusal(request, {static_cast<int>(answer.status), parse_json(answer.body.view()).value_or({})});
  return std::move(answer.body);
}

}  // namespace braid::mirrors
