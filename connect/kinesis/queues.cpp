// Braid, Apache-2.0.
//
// SendMessageBatch of SQS, and PublishBatch of SNS. Those whose name ends with ".fifo" keep the order of a key, and
// take a message once if it comes again within five minutes.
#include "config/units.hpp"
#include "connect/kinesis/service.hpp"
#include "model/utf8.hpp"
#include "objects/names.hpp"

namespace braid::connect::kinesis {
namespace {

constexpr Service kSqs{"sqs", "AmazonSQS", "1.0", "QueueUrl", "GetQueueAttributes", 10, 256 << 10};
constexpr Service kSns{"sns", "", "2010-03-31", "TopicArn", "GetTopicAttributes", 10, 256 << 10};

class QueueSink final : public ServiceSink {
 public:
  QueueSink(const Task& task, const Service& service)
      : ServiceSink(task, service), is_fifo_(task.options.text("target").ends_with(".fifo")) {
    describe();
  }

 private:
  /// Its text has a line for each field, as the service takes it. A request numbers them.
  http::Piece piece_of(const ItemView& item) override {
    const std::string body = record_.text(item);
    if (body.empty() || !is_utf8(body)) throw Refused("it is empty or not UTF-8; use base64_encode() for binary data");
    http::Piece piece{field(&service_ == &kSqs ? "MessageBody" : "Message", body)};
    if (!is_fifo_) return piece;
    const Item& it = item.item();
    const std::string identity = it.topic + ' ' + std::to_string(it.own_partition()) + ' ' +
                                 std::to_string(it.own_offset()) + ' ' + std::to_string(it.time_ms);
    piece.key = key_of(item);
    piece.text += field("MessageGroupId", piece.key) +
                  field("MessageDeduplicationId", objects::hex_of(http::sha256_of(identity)));
    return piece;
  }
  std::string field(const std::string& name, const std::string& value) const {
    return (&service_ == &kSqs ? ",\"" + name + "\":" + to_json(value) : name + '=' + objects::percent_encoded(value)) +
           '\n';
  }

  http::Leftover send_request(http::Pieces pieces) override {
    return &service_ == &kSqs ? send_to_queue(pieces) : send_to_topic(pieces);
  }

  http::Leftover send_to_queue(http::Pieces pieces) const {
    std::string entries;
    for (std::size_t i = 0; i < pieces.size(); ++i)
      entries += (i ? R"(,{"Id":")" : R"({"Id":")") + std::to_string(i) + '"' + pieces[i]->text + '}';
    const auto answer = call("SendMessageBatch", target() + R"(,"Entries":[)" + entries + ']');
    if (!answer.is_done()) return failure_of(answer, pieces.size());
    const Json said = http::json_of(answer);
    if (said.items("Successful").size() + said.items("Failed").size() != pieces.size())
      throw Unavailable("its response does not match these messages: " + http::summary_of(answer));
    http::Leftover left;
    for (const Json& failed : said.items("Failed"))
      note_failure(left, place_of(failed.text("Id"), pieces), failed.text("Code"), failed.text("Message"));
    return left;
  }

  http::Leftover send_to_topic(http::Pieces pieces) const {
    std::string form = target();
    for (std::size_t i = 0; i < pieces.size(); ++i) {
      const std::string entry = "&PublishBatchRequestEntries.member." + std::to_string(i + 1) + '.';
      form += entry + "Id=" + std::to_string(i);
      for (const std::string_view line : formats::parts_of(pieces[i]->text, "\n")) form.append(entry).append(line);
    }
    const auto answer = call("PublishBatch", form);
    if (!answer.is_done()) return failure_of(answer, pieces.size());
    if (element(answer.body.view(), "PublishBatchResult").empty())
      throw Unavailable("its response does not match these messages: " + http::summary_of(answer));
    http::Leftover left;
    std::string_view failures = element(answer.body.view(), "Failed");
    while (const auto failed = objects::next_element(failures, "member"))
      note_failure(left, place_of(element(*failed, "Id"), pieces), std::string(element(*failed, "Code")),
                   std::string(element(*failed, "Message")));
    return left;
  }

  static std::string_view element(std::string_view xml, std::string_view name) {
    return objects::next_element(xml, name).value_or("");
  }
  static std::size_t place_of(std::string_view id, http::Pieces pieces) {
    const auto place = static_cast<std::size_t>(parse_integer(id).value_or(-1));
    if (place >= pieces.size()) throw Unavailable("its answer names a message that was not sent");
    return place;
  }

  const bool is_fifo_;
};

}  // namespace

std::unique_ptr<Sink> open_queue(const Task& task) {
  return std::make_unique<QueueSink>(task, task.options.text("service") == "sqs" ? kSqs : kSns);
}

}  // namespace braid::connect::kinesis
