// Braid, Apache-2.0.
//
// PutRecords of Kinesis Data Streams, and PutRecordBatch of Firehose.
#include "connect/kinesis/service.hpp"

namespace braid::connect::kinesis {
namespace {

// Bytes are counted in base64 here, and decoded over there.
constexpr Service kKinesis{"kinesis", "Kinesis_20131202", "1.1", "StreamName", "DescribeStreamSummary", 500, 5 << 20};
constexpr Service kFirehose{"firehose", "Firehose_20150804", "1.1", "DeliveryStreamName", "DescribeDeliveryStream", 500,
                            4 << 20};

class StreamSink final : public ServiceSink {
 public:
  StreamSink(const Task& task, const Service& service) : ServiceSink(task, service, task.options.flag("ordered")) {
    describe();
  }

 private:
  bool is_firehose() const { return &service_ == &kFirehose; }

  /// Firehose puts records behind each other as they are.
  http::Piece piece_of(const ItemView& item) override {
    if (is_firehose()) return {R"({"Data":")" + http::base64_of(record_.text(item) + '\n') + "\"}"};
    const std::string key = key_of(item);
    return {R"({"Data":")" + http::base64_of(record_.text(item)) + R"(","PartitionKey":)" + to_json(key) + '}', key};
  }

  http::Leftover send_request(http::Pieces pieces) override {
    const auto answer = call(is_firehose() ? "PutRecordBatch" : "PutRecords",
                             target() + R"(,"Records":[)" + http::joined(pieces, ",") + ']');
    if (!answer.is_done()) return failure_of(answer, pieces.size());
    const Json said = http::json_of(answer);
    const auto results = said.items(is_firehose() ? "RequestResponses" : "Records");
    if (results.size() != pieces.size())
      throw Unavailable("its response does not match these records: " + http::summary_of(answer));
    http::Leftover left;
    for (std::size_t i = 0; i < results.size(); ++i)
      if (const std::string code = results[i].text("ErrorCode"); !code.empty())
        note_failure(left, i, code, results[i].text("ErrorMessage"));
    return left;
  }
};

}  // namespace

std::unique_ptr<Sink> open_stream(const Task& task) {
  return std::make_unique<StreamSink>(task, task.options.text("service") == "firehose" ? kFirehose : kKinesis);
}

}  // namespace braid::connect::kinesis
