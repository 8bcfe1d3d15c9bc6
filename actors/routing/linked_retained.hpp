// Braid, Apache-2.0.
//
// What the keeper of retained messages holds for links: which messages they have brought, and the recent changes, which
// they send on. Both cost nothing until a link needs them.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "actors/routing/interface.hpp"
#include "actors/routing/link_mark.hpp"

namespace braid::routing {

class RetainedMarks {
 public:
  /// An empty mark removes the entry.
  void set(std::string_view name, std::string_view mark);
  /// Returns an empty text unless a link has brought the message.
  std::string_view find(std::string_view name) const;
  /// Returns whether a change that a link brings may replace the present message. A source's own changes come in their
  /// order. Among different sources and local clients, the later one wins.
  bool allows(const LinkMark& mark, const RecordView& change, const Publication& present) const;
  void list(const FindRetained& request, RetainedFound& found) const;
  std::size_t bytes() const { return bytes_; }

 private:
  std::map<std::string, std::string, std::less<>> by_name_;
  std::set<std::pair<std::uint64_t, std::string_view>> by_source_;  ///< The names are those of `by_name_`.
  std::size_t bytes_ = 0;
};

class RetainedChanges {
 public:
  using Message = std::shared_ptr<const Publication>;

  explicit RetainedChanges(std::uint64_t keeper) : keeper_(keeper | 1) {}

  /// The sequence numbers ascend. `mark` is needed only for a deletion.
  void note(std::uint64_t sequence, std::string_view name, bool is_deletion, Timestamp time, std::string_view mark);
  /// `current` returns the message of a name, and the sequence number of its last change.
  void find(const FindRetained& request, std::uint64_t last_sequence, const RetainedMarks& marks,
            const std::function<std::pair<Message, std::uint64_t>(std::string_view)>& current, RetainedFound& found);
  std::size_t bytes() const { return bytes_; }

 private:
  struct Change {
    std::uint64_t sequence;
    std::size_t first_level;  ///< It is a hash, by which a link passes over other topics quickly.
    std::string name;
    bool is_deletion;
    Timestamp time;
    std::string mark;
    std::size_t bytes() const { return sizeof(Change) + name.size() + mark.size(); }
  };

  const std::uint64_t keeper_;
  std::optional<std::uint64_t> known_after_;  ///< All later changes are here. It is empty until a link asks.
  std::deque<Change> changes_;
  std::size_t bytes_ = 0;
};

}  // namespace braid::routing
