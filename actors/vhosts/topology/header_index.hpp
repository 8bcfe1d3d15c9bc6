// Braid, Apache-2.0.
//
// Message headers -> destinations, for one headers exchange. RabbitMQ compares every binding with every message. Here a
// binding hangs at one of the fields that it asks for ("all": the one at which fewest hang; "any": each of them), and a
// message looks only at the bindings that hang at its own headers, so bindings that ask for something else cost
// nothing.
//
// What a binding asks for are its arguments without x-match, and without those that begin with "x-" unless x-match
// says "-with-x". A field without a value asks only that the header is there; any other must be equal, numbers of
// different width but the same value included.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/vhosts/topology/types.hpp"

namespace braid::amqp {

/// Whether two values are the same to RabbitMQ: integers by value, texts and byte arrays by bytes.
bool same_value(const FieldValue&, const FieldValue&);

/// Why a binding with these arguments is refused.
Refusal check_header_arguments(const Table& arguments);

/// How the arguments of a binding are compared; the reference that the index is tested against.
bool headers_match(const Table& arguments, const Table& headers);

class HeaderIndex {
 public:
  struct Entry {
    std::uint32_t binding;
    std::uint32_t hook;  ///< which of that binding's
    Table arguments;
  };
  /// What a match works in; one serves all exchanges.
  struct Scratch {
    std::vector<const std::vector<Entry>*> lists;
    std::vector<Entry> entries;
    std::vector<FieldValue> values;
    std::vector<std::pair<std::string_view, std::size_t>> names;  ///< with the place of the value
  };

  explicit HeaderIndex(std::uint64_t seed) : seed_(seed) {}

  /// `binding` is a number of the owner's choice; `arguments` stay where they are until it is removed.
  void add(std::uint32_t binding, const Table& arguments);
  void remove(std::uint32_t binding);
  /// About: a binding that asks for any of a thousand fields hangs at a thousand places.
  std::size_t memory_bytes() const {
    return hanging_ * (sizeof(Entry) + sizeof(Hook) + sizeof(decltype(entries_)::value_type)) +
           hooks_.size() * sizeof(decltype(hooks_)::value_type);
  }

  /// Calls `each(binding)` once for each that matches.
  template <class Each>
  void match(const Table& headers, Scratch& scratch, Each&& each) const {
    for (const Entry& entry : unconditional_) each(entry.binding);
    collect(headers, scratch);
    for (const Entry& entry : scratch.entries) each(entry.binding);
  }

 private:
  /// Where a binding hangs, so that it is not searched for among all that hang there.
  struct Hook {
    std::optional<std::uint64_t> hash;  ///< nothing: among the unconditional
    std::size_t place;
  };

  void collect(const Table& headers, Scratch&) const;
  std::uint64_t hash_of(std::string_view name) const;
  std::uint64_t hash_of(const Field& field) const;
  /// Calls `visit(hash)` for each field that the binding asks for.
  template <class Visit>
  void each_asked(const Table& arguments, Visit&& visit) const;
  std::size_t hanging_at(std::uint64_t hash) const;
  std::vector<Entry>& list_at(std::optional<std::uint64_t> hash) { return hash ? entries_[*hash] : unconditional_; }

  std::uint64_t seed_;
  std::unordered_map<std::uint64_t, std::vector<Entry>> entries_;
  std::vector<Entry> unconditional_;
  std::unordered_map<std::uint32_t, std::vector<Hook>> hooks_;  ///< by binding
  std::size_t hanging_ = 0;                                     ///< entries of all of them
};

}  // namespace braid::amqp
