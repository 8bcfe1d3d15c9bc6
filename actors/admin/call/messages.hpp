// Braid, Apache-2.0.
//
// A message as the admin port shows it, in one form wherever it lay and by whichever protocol it came; the filter that
// picks some; and the way in which they go out, as a page or as events. Turning them into text is for other threads.
#pragma once

#include "actors/admin/call/call.hpp"
#include "codecs/amqp/properties.hpp"
#include "model/batch_walker.hpp"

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
};

struct MessageFilter {
  /// Nothing: something is wrong with the call's parameters, and that is answered.
  static std::optional<MessageFilter> of(AdminCall& call);
  bool takes(const SeenMessage& message) const;

  std::string contains, name, header;
  bool name_is_filter = false;
  std::size_t max_value_bytes = 0;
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
  void offer(SeenMessage message);
  void add(std::string text);
  std::uint64_t left() const { return left_; }
  /// No more are to be offered before `flush`.
  bool is_full() const { return left_ == 0 || bytes_ >= (streams_ ? kPieceBytes : kPageBytes); }
  /// Of a stream: makes events of what was offered. `id`: where a client that loses the stream goes on.
  void seal(std::string_view id = {});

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
};

}  // namespace braid
