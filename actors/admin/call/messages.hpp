// Braid, Apache-2.0.
//
// A message as the admin port shows it, in one form wherever it lay and by whichever protocol it came; the filter that
// picks some; and the way in which they go out, as a page or as events. Turning them into text is for other threads.
#pragma once

#include "actors/admin/call/call.hpp"
#include "actors/registry/topic_schemas.hpp"
#include "codecs/amqp/properties.hpp"
#include "model/batch_walker.hpp"
#include "rules/expression.hpp"

namespace braid {

/// Views show the record or the publication.
struct SeenMessage {
  /// Are shown and searched. One of two bytes takes some hundred on its way to JSON.
  static constexpr std::size_t most_headers = 1000;

  std::string_view protocol;  ///< empty: not known
  Timestamp timestamp{-1};
  std::optional<std::string_view> key, value;
  std::string name;  ///< as MQTT would call it; empty: it could not
  std::vector<std::pair<std::string, std::optional<std::string>>> headers;
  Json::Object whereabouts;
  TopicRef kept_in = {};          ///< whose schemas it may have
  schemas::Reading decoded = {};  ///< by ShownMessages::decode
};

struct MessageFilter {
  /// Nothing: something is wrong with the call's parameters, and that is answered.
  static std::optional<MessageFilter> of(AdminCall& call);
  /// Adds what `where` has cost to `spent_ns`.
  bool takes(const SeenMessage& message, std::uint64_t& spent_ns) const;

  std::string contains, name, header;
  bool name_is_filter = false;
  std::size_t max_value_bytes = 0;
  std::optional<rules::Expression> where = {};
  std::int64_t now_ms = 0;
};

/// One line of JSON.
std::string message_text(SeenMessage message, const MessageFilter& filter);
/// As RabbitMQ's management API has them.
Json to_json_object(const amqp::BasicProperties& properties);
bool came_by_amqp(const RecordView& record);
/// Adds what a consumer of AMQP is told of the record; its headers too, unless the message has some.
void see_amqp(const RecordView& record, SeenMessage& message);

/// The field `name` of a request's object, as `encoding` says it is written; nothing for null, and for an error.
Result<std::optional<std::string>, std::string> read_bytes(const Json& object, std::string_view name,
                                                           std::string_view encoding);

/// Messages on their way to the client.
class ShownMessages {
 public:
  /// `streams`: as events. A page has at most `limit` messages, or 50; a stream ends behind so many.
  ShownMessages(MessageFilter wanted, const CallArguments& given, bool streams);

  // For another thread, one at a time.
  /// False: a schema is missing. Then the work has to end, and to go on with this message when it is run again.
  bool offer(SeenMessage message);
  /// The two steps of that, for who keeps the texts by itself.
  bool decode(SeenMessage& message);
  bool takes(const SeenMessage& message) { return filter.takes(message, spent_ns_); }
  /// Small messages may be much work each.
  bool has_worked_long() const { return spent_ns_ > 200'000'000; }
  void add(std::string text);
  std::uint64_t left() const { return left_; }
  /// No more are to be offered before `flush`.
  bool is_full() const { return left_ == 0 || bytes_ >= (streams_ ? kPieceBytes : kPageBytes); }
  /// Of a stream: makes events of what was offered. `id`: where a client that loses the stream goes on.
  void seal(std::string_view id = {});

  /// Runs `work` on another thread, and again whenever it has lacked a schema; `self` is this.
  static void work_elsewhere(AdminCall& call, const std::shared_ptr<ShownMessages>& self, std::function<void()> work,
                             AdminAgent::Then then);
  /// Of a stream: sends what was sealed, and goes on when the client has room and wants more. Of a page: goes on.
  void flush(AdminCall& call, AdminAgent::Then then);
  /// Of a page; `self` is this.
  static void answer(AdminCall& call, std::shared_ptr<ShownMessages> self, Json::Object more);

  static constexpr std::size_t kPageBytes = 8u << 20;
  const MessageFilter filter;
  const std::uint64_t limit;

 private:
  static constexpr std::size_t kPieceBytes = 512u << 10;
  const bool streams_;
  std::uint64_t left_;
  std::vector<std::string> texts_;
  std::size_t bytes_ = 0;
  Bytes sealed_;
  std::uint64_t spent_ns_ = 0;                           ///< these of the present `work_elsewhere`
  std::map<std::string, TopicSchemas::KnownRef> known_;  ///< by topic
  TopicRef lacking_;
  schemas::Wanted wanted_;
};

}  // namespace braid
