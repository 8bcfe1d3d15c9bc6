// Braid, Apache-2.0.
//
// One sink for all three: a stream is a subject that answers, and a bucket a stream whose subjects are its keys.
#include <algorithm>
#include <set>

#include "connect/database/values.hpp"
#include "connect/driver/refusal_run.hpp"
#include "connect/nats/connection.hpp"

namespace braid::connect::over_nats {
namespace {

constexpr Option kToSubject[] = {{"subject", Option::Kind::pattern, "${topic}", "The subject of each message."}};
constexpr Option kToBucket[] = {
    {"bucket", Option::Kind::text, nullptr, "The bucket, which must exist."},
    {"key", Option::Kind::pattern, "${key}", "The key of each value. A record without a value deletes the key."}};

/// JetStream's codes for a message, or its headers, that the stream finds too large.
constexpr std::int64_t kMessageTooLarge = 10054, kHeadersTooLarge = 10097;
constexpr std::size_t kMostUnanswered = 2048;

/// Headers are lines of text. Those of NATS itself would be orders to the server.
bool is_header(const std::string& name, const std::string& value) {
  return !name.empty() && !name.starts_with("Nats-") && name != "KV-Operation" && peer::travels(name) &&
         std::all_of(name.begin(), name.end(), [](char c) { return c > ' ' && c < 127 && c != ':'; }) &&
         value.find_first_of(std::string_view("\r\n\0", 3)) == std::string::npos;
}

bool is_key(const std::string& key) {
  return is_subject(key) && std::all_of(key.begin(), key.end(), [](unsigned char c) {
           return std::isalnum(c) || std::string_view("-/_=.").find(static_cast<char>(c)) != std::string_view::npos;
         });
}

class Publisher final : public Sink {
 public:
  Publisher(const Task& task, Kind kind)
      : task_(task),
        kind_(kind),
        name_(task.options.text(kind == Kind::bucket ? "key" : "subject")),
        connection_(task) {}

  std::vector<Rejection> write(std::span<const Item> items) override try {
    if (connection_->is_closed()) connection_.emplace(task_);
    reasons_.clear();
    const bool is_answered = kind_ != Kind::core;
    RefusalRun refusals(task_, items.size());
    std::size_t end = items.size();
    for (std::size_t index = 0; index < end; ++index) try {
        const Item message = message_for(items[index]);
        if (kind_ == Kind::bucket) await_turn(message.topic);
        const std::string reply = is_answered ? connection_->new_reply() : "";
        connection_->publish(message, reply);
        if (is_answered) open_[reply] = {index, message.topic};
        while (open_.size() >= kMostUnanswered) take_answer();
      } catch (const Refused& refusal) {
        reasons_[index] = refusal.what();
        if (refusals.add(index)) end = index + 1;
      }
    if (!is_answered) connection_->flush(task_.options.number("timeout"));
    while (!open_.empty()) take_answer();
    if (end < items.size()) throw CutShort(end, peer::rejections_of(reasons_));
    return peer::rejections_of(reasons_);
  } catch (const Unavailable& why) {
    if (open_.empty()) throw;
    std::size_t done = items.size();
    for (const auto& each : open_) done = std::min(done, each.second.index);
    throw Interrupted(why.what(), done, peer::rejections_of(reasons_));
  }

 private:
  Item message_for(const Item& item) const {
    const ItemView view(item);
    Item message{name_.text(view), {}, item.value};
    if (!(kind_ == Kind::bucket ? is_key(message.topic) : is_subject(message.topic)))
      throw Refused("'" + message.topic.substr(0, 200) + "' is no " + (kind_ == Kind::bucket ? "key" : "subject") +
                    " of NATS");
    // A name that comes from a message must not reach the server's own interfaces.
    if (message.topic.starts_with('$')) throw Refused("subjects that start with $ are reserved for the server");
    if (kind_ == Kind::bucket) database::expect_own_key(name_, view);
    if (kind_ == Kind::bucket) message.topic = "$KV." + task_.options.text("bucket") + '.' + message.topic;
    for (const auto& header : item.headers)
      if (is_header(header.first, header.second)) message.headers.push_back(header);
    if (kind_ != Kind::core) message.headers.emplace_back("Nats-Msg-Id", peer::identity_of(task_, item));
    if (kind_ == Kind::bucket && !item.value) message.headers.emplace_back("KV-Operation", "DEL");
    std::size_t bytes = (item.value ? item.value->size() : 0) + sizeof "NATS/1.0\r\n\r\n";
    for (const auto& [name, value] : message.headers) bytes += name.size() + value.size() + 4;
    if (bytes > connection_->most_bytes())
      throw Refused("too large: the limit is " + std::to_string(connection_->most_bytes()) + " bytes");
    return message;
  }

  /// A value that is put off would come again behind a later one of its key, whose own repetition the server drops.
  void await_turn(const std::string& subject) {
    // Else the library sends a millisecond later.
    if (open_keys_.contains(subject)) connection_->flush(task_.options.number("timeout"));
    while (!open_keys_.insert(subject).second) take_answer();
  }

  void take_answer() {
    const Message answer = connection_->next_answer(connection_->answers());
    const auto found = open_.find(answer.item.topic);
    if (!answer.status().empty())
      throw Unavailable("no stream takes the subject '" +
                        (found == open_.end() ? open_.begin() : found)->second.subject + "'");
    if (found == open_.end()) return;
    const Json said = parse_json(*answer.item.value).value_or({});
    // Whoever else listens to the subject may answer too.
    if (said.text("stream").empty() && !said.find("error")) return;
    if (const std::int64_t code = number_in(said.find("error"), "err_code");
        code == kMessageTooLarge || code == kHeadersTooLarge)
      reasons_[found->second.index] = said.find("error")->text("description");
    else
      checked(said, "subject '" + found->second.subject + "'");
    open_keys_.erase(found->second.subject);
    open_.erase(found);
  }

  struct Open {
    std::size_t index;
    std::string subject;
  };
  const Task& task_;
  const Kind kind_;
  const Pattern name_;
  std::optional<Connection> connection_;
  std::map<std::string, Open> open_;  ///< by the subject of the answer
  std::set<std::string> open_keys_;   ///< of those, in a bucket
  std::map<std::size_t, std::string> reasons_;
};

template <Kind kind>
std::unique_ptr<Sink> open_publisher(const Task& task) {
  return std::make_unique<Publisher>(task, kind);
}

peer::Mistake check_bucket(const Options& options) {
  if (!is_name(options.text("bucket"))) return {{"bucket", "expected a name without dots or blanks"}};
  return peer::check_reach(options);
}

}  // namespace

const Driver* sink(Kind kind) {
  static const auto to_subject = options_with(kToSubject), to_bucket = options_with(kToBucket);
  static const Driver drivers[] = {
      with_library_check({"NATS", "Publishes to NATS subjects, which store nothing.", to_subject,
                          open_publisher<Kind::core>, nullptr, peer::check_reach}),
      with_library_check({"NATS", "Publishes to JetStream streams, each message once.", to_subject,
                          open_publisher<Kind::stream>, nullptr, peer::check_reach}),
      with_library_check({"NATS", "Puts and deletes keys of a bucket.", to_bucket, open_publisher<Kind::bucket>,
                          nullptr, check_bucket})};
  return &drivers[static_cast<int>(kind)];
}

}  // namespace braid::connect::over_nats
