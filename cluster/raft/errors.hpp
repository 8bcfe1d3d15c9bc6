// Braid, Apache-2.0.
//
// Why a replica did not do what its host asked, or what a peer sent.
#pragma once

namespace braid::raft {

/// Nothing was appended, so asking again is safe. What was appended is never refused: see `Output::term_ended`.
enum class Refusal {
  not_leader,      ///< or not in the term that was named
  handing_over,    ///< leadership is on its way to another replica
  tail_full,       ///< until more is committed
  change_pending,  ///< the last change of members, or the term's first entry, is not committed yet
  learner_behind,  ///< as a voter it would hold commits up
  wrong_replica,   ///< the request makes no sense for that replica among these members
};

/// What became of a message. All but the first are for the host to count and report.
enum class Receipt {
  taken,         ///< also when it was late or a duplicate
  misaddressed,  ///< for another replica, such as a former incarnation
  impossible,    ///< no correct peer sends this
};

}  // namespace braid::raft
