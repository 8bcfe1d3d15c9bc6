// Braid, Apache-2.0.
//
// DescribeTransactions: each id is asked at its own coordinator. Topics that the client may not describe are left out.
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {

namespace {

struct DescribeTransactionsWork {
  Session& session;
  Call call;
  security::Rights rights;
  std::vector<Text> ids;
  std::vector<TransactionDescribed> described = {};
  std::size_t topics = 0;

  DescribeTransactionsResponse response() const {
    DescribeTransactionsResponse response;
    for (std::size_t i = 0; i < ids.size(); ++i) {
      const auto& [error, record] = described[i];
      auto& place = response.transaction_states.emplace_back();
      place.transactional_id = ids[i];
      place.error_code =
          error == ErrorCode::invalid_producer_id_mapping ? ErrorCode::transactional_id_not_found : error;
      if (error != ErrorCode::none) continue;
      place.transaction_state = Text::literal(to_string(record.state));
      place.transaction_timeout_ms = record.timeout_ms;
      place.transaction_start_time_ms = record.started.value;
      place.producer_id = record.producer.id.value;
      place.producer_epoch = record.producer.epoch.value;
      for (const auto& [topic, partitions] : record.partitions)
        if (const auto said = name_within(rights.principal().tenant, topic);
            said && rights.decide(Verb::describe, {Kind::topic, *said}))
          place.topics.push_back({Text(*said), {partitions.begin(), partitions.end()}});
    }
    return response;
  }
};

/// One after the other, since each may have thousands of partitions.
void describe_next_transaction(const std::shared_ptr<DescribeTransactionsWork>& work) {
  Session& session = work->session;
  while (work->described.size() < work->ids.size()) {
    const auto open = session.access().open_transaction(Verb::describe, work->ids[work->described.size()].view());
    if (open.coordinator)
      return session.ask_coordinator<TransactionDescribed>(open, DescribeTransaction{},
                                                           [work](TransactionDescribed one) {
                                                             work->topics += one.record.partitions.size();
                                                             work->described.push_back(std::move(one));
                                                             describe_next_transaction(work);
                                                           });
    work->described.push_back({open.error});
  }
  respond_with(session, work->call, work->topics, [work] { return work->response(); });
}

}  // namespace

void describe_transactions(Session& session, const Call& call, DescribeTransactionsRequest request) {
  describe_next_transaction(std::make_shared<DescribeTransactionsWork>(
      DescribeTransactionsWork{session, call, session.access().rights(), std::move(request.transactional_ids)}));
}

}  // namespace braid::kafka
