// Braid, Apache-2.0.
//
// WriteTxnMarkers: what `kafka-transactions abort` sends. The transaction's coordinator knows nothing of it.
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {

namespace {

/// Goes through the partitions of all markers, and has each written.
class MarkersWork : public std::enable_shared_from_this<MarkersWork> {
 public:
  MarkersWork(Session& session, const Call& call, WriteTxnMarkersRequest request)
      : session_(session), call_(call), writer_(session.access().write_markers()), request_(std::move(request)) {}

  Next step() {
    ++steps_;
    if (response_.markers.size() == m_) {
      if (m_ == request_.markers.size()) return one_done(), Next{.more = false};
      response_.markers.push_back({request_.markers[m_].producer_id, {}});
    }
    const auto& asked = request_.markers[m_].topics;
    auto& topics = response_.markers[m_].topics;
    if (!topics.empty() && topics.back().partitions.size() < asked[topics.size() - 1].partition_indexes.size())
      write(topics.size() - 1, topics.back().partitions.size());
    else if (topics.size() < asked.size())
      topics.push_back({asked[topics.size()].name, {}});
    else
      ++m_;
    return {};
  }

 private:
  void write(std::size_t t, std::size_t p) {
    const WriteTxnMarkersRequest::Marker& asked = request_.markers[m_];
    const WriteMarker marker{{ProducerId{asked.producer_id}, ProducerEpoch{asked.producer_epoch}},
                             asked.transaction_result ? Marker::commit : Marker::abort,
                             session_.access().find_marked_topic(asked.topics[t].name.view()),
                             asked.topics[t].partition_indexes[p]};
    response_.markers[m_].topics[t].partitions.push_back({marker.partition, check(marker)});
    if (response_.markers[m_].topics[t].partitions[p].error_code != ErrorCode::none) return;
    ++left_;
    const auto answered = [self = shared_from_this(), m = m_, t, p](ErrorCode error) {
      self->response_.markers[m].topics[t].partitions[p].error_code = error;
      self->one_done();
    };
    ask(
        &session_, *writer_, marker, [answered](const TransactionAnswer& answer) { answered(answer.error); },
        [answered](const caf::error&) { answered(ErrorCode::request_timed_out); });
  }
  ErrorCode check(const WriteMarker& marker) const {
    if (!writer_) return ErrorCode::cluster_authorization_failed;
    if (!marker.topic) return ErrorCode::unknown_topic_or_partition;
    if (marker.topic->internal && marker.topic->name != kOffsetsTopic) return ErrorCode::invalid_topic_exception;
    return marker.producer.is_set() && marker.producer.epoch.value >= 0 ? ErrorCode::none : ErrorCode::invalid_request;
  }
  void one_done() {
    if (--left_ == 0)
      respond_with(session_, call_, steps_, [answer = std::move(response_)]() mutable { return std::move(answer); });
  }

  Session& session_;
  const Call call_;
  const std::optional<Interface<Answers<WriteMarker, TransactionAnswer>>> writer_;
  const WriteTxnMarkersRequest request_;
  WriteTxnMarkersResponse response_;
  std::size_t m_ = 0, steps_ = 0;
  std::size_t left_ = 1;  ///< markers under way, and the handler itself
};

}  // namespace

void write_txn_markers(Session& session, const Call& call, WriteTxnMarkersRequest request) {
  in_slices(session,
            [work = std::make_shared<MarkersWork>(session, call, std::move(request))] { return work->step(); });
}

}  // namespace braid::kafka
