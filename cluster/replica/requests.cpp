// Braid, Apache-2.0.
//
// A request is taken out before it is answered: whoever hears the answer may ask again at once.
#include "cluster/replica/requests.hpp"

namespace braid::cluster {

void Requests::add_proposal(Proposal::Action action, std::int64_t deadline_ms, Done done) {
  proposals_.emplace(++numbered_, Proposed{std::move(action), deadline_ms, std::move(done)});
}

void Requests::add_read(std::int64_t deadline_ms, Done done) {
  reads_.push_back({deadline_ms, std::move(done)});
}

std::uint64_t Requests::first_uncommitted() const {
  const auto first = proposals_.upper_bound(committed_);
  return first == proposals_.end() ? 0 : first->first;
}

std::vector<Proposal> Requests::send_proposals(const NodeCard& own, std::size_t max_bytes) {
  std::vector<Proposal> all;
  std::size_t bytes = 0;
  for (auto it = proposals_.upper_bound(committed_); it != proposals_.end(); ++it) {
    const auto* command = std::get_if<Bytes>(&it->second.action);
    bytes += sizeof(Proposal) + (command ? command->size() : 0);
    if (bytes > max_bytes && !all.empty()) break;
    all.push_back({own.replica, {own.mark.start, it->first}, it->second.action});
    sent_ = std::max(sent_, it->first);
  }
  return all;
}

void Requests::answer_proposal(std::uint64_t number, ApplyResult result) {
  if (const auto taken = proposals_.extract(number)) taken.mapped().done(std::move(result));
}

void Requests::proposals_skipped(std::uint64_t through) {
  for (auto number = first_uncommitted(); number != 0 && number <= through; number = first_uncommitted())
    answer_proposal(number, refused_command(Errc::unknown_outcome, "this node had fallen behind the cluster"));
}

void Requests::start_reads(raft::Replica& replica) {
  for (auto read = reads_.rbegin(); read != reads_.rend() && !read->ticket; ++read)
    read->ticket = read == reads_.rbegin() ? replica.request_read() : *reads_.back().ticket;
}

void Requests::reads_confirmed(raft::ReadTicket through, RaftIndex index) {
  for (auto& read : reads_)
    if (read.ticket && *read.ticket <= through && !read.index) read.index = index;
}

void Requests::answer_reads(RaftIndex published) {
  while (!reads_.empty() && reads_.front().index && *reads_.front().index <= published) answer_oldest_read({});
}

void Requests::answer_oldest_read(ApplyResult result) {
  const Done done = std::move(reads_.front().done);
  reads_.pop_front();
  done(std::move(result));
}

void Requests::start_ended() {
  for (auto& read : reads_) read.ticket.reset();
  while (!proposals_.empty() && proposals_.begin()->first <= sent_)
    answer_proposal(proposals_.begin()->first,
                    refused_command(Errc::unknown_outcome, "this node's replica of the catalog was interrupted"));
}

void Requests::fail_due(std::int64_t now_ms, Errc error, const std::string& reason) {
  while (!proposals_.empty() && proposals_.begin()->second.deadline_ms <= now_ms) {
    const std::uint64_t number = proposals_.begin()->first;
    answer_proposal(number, refused_command(number <= sent_ ? Errc::unknown_outcome : error, reason));
  }
  while (!reads_.empty() && reads_.front().deadline_ms <= now_ms) answer_oldest_read(refused_command(error, reason));
}

}  // namespace braid::cluster
