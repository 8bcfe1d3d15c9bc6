// Braid, Apache-2.0.
#include "connect/peer/peer.hpp"
#include "connect/driver/refusal_run.hpp"

namespace braid::connect::peer {
namespace {

using enum Option::Kind;

constexpr std::int64_t kMostIdleMs = 30000;
/// `max_size` is about the message; this is for what its protocol puts around it.
constexpr std::size_t kEnvelopeBytes = 1024;

constexpr Option kReach[] = {
    {"servers", text, nullptr, "HOST:PORT, or a list of them. The first that answers is used."},
    {"user", text, "", "The user name. Empty: no password authentication."},
    {"password", secret, "", "The user's password."},
    {"tls.enabled", flag, "false", "Enables TLS, and verifies the server's certificate and name."},
    {"tls.ca", text, "", "A PEM file with the trusted CAs. Empty: the system's CAs."},
    {"tls.certificate", text, "", "A file with the client certificate."},
    {"tls.key", text, "", "The client certificate's key file."}};

std::size_t bytes_of(const Item& item) {
  std::size_t bytes = item.topic.size() + (item.key ? item.key->size() : 0) + (item.value ? item.value->size() : 0);
  for (const auto& header : item.headers) bytes += sizeof header + header.first.size() + header.second.size();
  return bytes;
}

}  // namespace

std::vector<Option> options_with(std::initializer_list<std::span<const Option>> lists) {
  std::vector<Option> all(std::begin(kReach), std::end(kReach));
  for (const auto& list : lists)
    for (const Option& each : list) all.push_back(each);
  return all;
}

Mistake check_reach(const Options& options) {
  const auto servers = list_in(options.text("servers"));
  if (servers.empty()) return {{"servers", "expected HOST:PORT"}};
  for (const std::string& each : servers)
    if (!parse_host_port(each)) return {{"servers", "expected HOST:PORT, not '" + each + "'"}};
  for (const char* name : {"tls.ca", "tls.certificate", "tls.key"})
    if (!options.text(name).empty() && !options.flag("tls.enabled")) return {{name, "requires tls.enabled"}};
  if (options.text("tls.certificate").empty() != options.text("tls.key").empty())
    return {{"tls.key", "tls.certificate and tls.key must be set together"}};
  if (options.text("user").empty() && !options.text("password").empty()) return {{"user", "a password needs a user"}};
  return std::nullopt;
}

std::vector<std::string> list_in(std::string_view list, char separator) {
  std::vector<std::string> parts;
  while (!list.empty()) {
    const std::string_view part = list.substr(0, list.find(separator));
    list.remove_prefix(std::min(part.size() + 1, list.size()));
    if (const std::size_t first = part.find_first_not_of(' '); first != std::string_view::npos)
      parts.emplace_back(part.substr(first, part.find_last_not_of(' ') + 1 - first));
  }
  return parts;
}

void open_any(const Task& task, const std::function<void(const clients::Endpoint&)>& open) {
  const Options& options = task.options;
  const clients::Endpoint model{{},
                                [](clients::Trouble trouble, std::string sentence) {
                                  if (trouble == clients::Trouble::not_found) throw NotFound(sentence);
                                  throw Unavailable(sentence);
                                },
                                options.flag("tls.enabled"),
                                options.text("tls.ca"),
                                options.text("tls.certificate"),
                                options.text("tls.key"),
                                options.text("user"),
                                options.text("password"),
                                options.number("timeout"),
                                static_cast<std::size_t>(options.number("max_size")) + kEnvelopeBytes,
                                &task.is_ending,
                                task.held_up};
  std::string reasons;
  for (const std::string& server : list_in(options.text("servers"))) try {
      return open(model.at(parse_host_port(server).value()));
    } catch (const Unavailable& failure) {
      reasons += (reasons.empty() ? "" : "; ") + std::string(failure.what());
    }
  throw Unavailable(reasons);
}

std::optional<Pattern> pattern_if_given(const Options& options, std::string_view name) {
  if (options.text(name).empty()) return std::nullopt;
  return Pattern(options.text(name));
}

std::string identity_of(const Task& task, const Item& item) {
  // The time tells it from one at the same place of a topic that was made anew.
  std::string identity = task.options.text("name") + ':' + item.topic;
  for (const std::int64_t part : {std::int64_t{item.own_partition()}, item.own_offset(), item.time_ms})
    identity += ':' + std::to_string(part);
  return identity;
}

std::vector<Rejection> rejections_of(const std::map<std::size_t, std::string>& reasons) {
  std::vector<Rejection> rejections;
  for (const auto& [index, reason] : reasons) rejections.push_back({index, reason});
  return rejections;
}

bool travels(std::string_view header) {
  return header != "braid.amqp" && header != "braid.amqp10";
}

void Gathered::add(Item item) {
  bytes_ += bytes_of(item);
  items.push_back(std::move(item));
}

std::vector<Item> fetch_records(const std::function<void(std::int64_t, const clients::TakeRecord&)>& receive,
                                Named name, std::size_t most_items, std::size_t most_bytes) {
  Gathered gathered(most_items, most_bytes);
  const clients::TakeRecord take = [&](clients::Record& record) {
    Item item{name == Named::by_key ? *record.key : record.topic, std::move(record.key), std::move(record.value)};
    if (item.key && item.key->empty()) item.key.reset();
    for (auto& header : record.headers) item.headers.emplace_back(std::move(header.first), std::move(*header.second));
    if (!record.id.empty()) item.headers.emplace_back("message-id", std::move(record.id));
    for (auto& property : record.properties) item.headers.push_back(std::move(property));
    item.time_ms = record.timestamp_ms;
    gathered.add(std::move(item));
    return gathered.has_room();
  };
  for (std::size_t before = SIZE_MAX; gathered.has_room() && gathered.items.size() != before;) {
    before = gathered.items.size();
    receive(gathered.wait_ms(), take);
  }
  return std::move(gathered.items);
}

RecordSink::RecordSink(const Task& task) : task_(task) {}

void RecordSink::reopen() {
  open_any(task_, [this](const clients::Endpoint& endpoint) { open(endpoint); });
  used_ms_ = clients::steady_ms();
}

clients::Record RecordSink::record_of(const Item& item) {
  clients::Record record{{}, {}, item.value};
  std::size_t bytes = item.value ? item.value->size() : 0;
  for (const auto& [name, value] : item.headers) {
    if (!travels(name)) continue;
    record.headers.emplace_back(name, value);
    bytes += name.size() + value.size();
  }
  if (const std::int64_t most = task_.options.number("max_size"); bytes > static_cast<std::size_t>(most))
    throw Refused("too large: max_size is " + std::to_string(most) + " bytes");
  record.timestamp_ms = item.time_ms;
  record.id = identity_of(task_, item);
  address(ItemView(item), record);
  return record;
}

clients::Refusals RecordSink::refusals_of(const clients::Records& records) try {
  return send(records);
} catch (const Unavailable& failure) {
  const std::size_t place = sending().first_unanswered();
  if (place >= records.size()) throw;
  clients::Refusals refusals = sending().refusals;
  refusals[place] = {.reason = failure.what(), .is_for_now = true};
  return refusals;
}

std::vector<Rejection> RecordSink::write(std::span<const Item> items) {
  bool is_fresh = used_ms_ && clients::steady_ms() - *used_ms_ < kMostIdleMs;
  try {
    if (is_fresh) check_usable();
  } catch (const Unavailable&) {
    is_fresh = false;
  }
  if (!is_fresh) reopen();
  std::map<std::size_t, std::string> reasons;
  std::vector<std::size_t> indexes;
  clients::Records records;
  for (std::size_t index = 0; index < items.size(); ++index) try {
      records.push_back(record_of(items[index]));
      indexes.push_back(index);
    } catch (const Refused& refusal) {
      reasons[index] = refusal.what();
    }
  stop_at_long_run(task_, items, rejections_of(reasons));
  std::vector<std::size_t> dropped;
  const auto outcome = [&] {
    std::vector<Rejection> rejections = rejections_of(reasons);
    for (const std::size_t index : dropped) rejections.push_back({index, "it is unroutable", true});
    return rejections;
  };
  for (const auto& [place, refusal] : refusals_of(records)) {
    if (refusal.is_for_now) throw Interrupted(refusal.reason, indexes[place], outcome());
    if (refusal.is_unroutable && drops_unroutable_)
      dropped.push_back(indexes[place]);
    else
      reasons[indexes[place]] = refusal.reason;
  }
  used_ms_ = clients::steady_ms();
  return outcome();
}

}  // namespace braid::connect::peer
