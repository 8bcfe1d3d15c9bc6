// Braid, Apache-2.0.
//
// ListTransactions: the ids of all coordinators that the client may describe, filtered by state, producer, age and
// name.
#include <algorithm>
#include <set>
#include <unordered_set>

#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/large_requests.hpp"
#include "config/name_pattern.hpp"

namespace braid::kafka {

namespace {

/// Kafka has two more, in which nobody is ever seen here.
constexpr std::string_view kStateNames[] = {"Empty",          "Ongoing",       "PrepareCommit", "PrepareAbort",
                                            "CompleteCommit", "CompleteAbort", "Dead",          "PrepareEpochFence"};

struct ListTransactionsWork {
  Call call;
  security::Rights rights;
  Timestamp now;
  ListTransactionsRequest request;
  std::vector<TransactionsListed> lists = {};
  std::size_t left = 1;  ///< coordinators asked, and the handler itself

  ListTransactionsResponse response() const {
    ListTransactionsResponse response;
    std::optional<NamePattern> pattern;
    if (request.transactional_id_pattern && !request.transactional_id_pattern->empty()) {
      const auto compiled = NamePattern::compile(request.transactional_id_pattern->view());
      if (compiled) pattern = *compiled;
      if (!compiled) response.error_code = ErrorCode::invalid_regular_expression;
    }
    for (const TransactionsListed& list : lists)
      if (list.error != ErrorCode::none) response.error_code = list.error;
    if (response.error_code != ErrorCode::none) return response;
    std::set<std::string_view> states;
    for (const Text& state : request.state_filters)
      if (states.insert(state.view()).second && std::ranges::count(kStateNames, state.view()) == 0)
        response.unknown_state_filters.push_back(state);
    const std::unordered_set<std::int64_t> producers(request.producer_id_filters.begin(),
                                                     request.producer_id_filters.end());
    for (const TransactionsListed& list : lists)
      for (const ListedTransaction& each : list.transactions) {
        const auto said = name_within(rights.principal().tenant, each.id);
        const bool is_wanted =
            said && (states.empty() || states.contains(to_string(each.state))) &&
            (producers.empty() || producers.contains(each.producer.value)) &&
            (request.duration_filter < 0 || now.value - each.started.value > request.duration_filter) &&
            (!pattern || pattern->matches(*said));
        if (is_wanted && rights.decide(Verb::describe, {Kind::transactional_id, *said}))
          response.transaction_states.push_back(
              {Text(*said), each.producer.value, Text::literal(to_string(each.state))});
      }
    return response;
  }
};

}  // namespace

void list_transactions(Session& session, const Call& call, ListTransactionsRequest request) {
  const auto work = std::make_shared<ListTransactionsWork>(
      ListTransactionsWork{call, session.access().rights(), session.loop().wall_clock(), std::move(request)});
  const auto one_done = [&session, work] {
    // Always on another thread: neither the list nor the pattern has a size that is known to be small.
    if (--work->left == 0) respond_with(session, work->call, SIZE_MAX, [work] { return work->response(); });
  };
  work->left += session.access().list_transactions(&session, [work, one_done](TransactionsListed listed) {
    work->lists.push_back(std::move(listed));
    one_done();
  });
  one_done();
}

}  // namespace braid::kafka
