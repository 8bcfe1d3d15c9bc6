// Braid, Apache-2.0.
//
// What ACLs say about the records of a topic, whichever protocol reads or writes them. The operation is `write`, or
// `replay` for reading a log. Topics are named as the client's tenant names them.
//
// A record has the rights of its name (`RouteTable::name_of`). If its key is no name, it is also a message of the
// stream TOPIC/KEY, and has the rights of that. A retry or a dead letter is denied where its original is.
#pragma once

#include <string>
#include <vector>

#include "actors/log/grant.hpp"
#include "actors/log/routes.hpp"
#include "security/rights.hpp"

namespace braid {

/// It only refers to its arguments. The grants that it makes have copies of them.
class RecordAcls {
 public:
  RecordAcls(const security::Rights& rights, const RouteTable& routes) : rights_(rights), routes_(routes) {}

  /// For those who handle batches without opening them.
  security::Decision decide_whole(security::Verb verb, std::string_view topic) const;
  /// It is allowed if any record may be.
  security::Decision decide_some(security::Verb verb, std::string_view topic) const;
  security::Decision decide_record(security::Verb verb, std::string_view topic, std::optional<std::string_view> key,
                                   HeaderReader headers = {}) const;
  /// The result is forbidden if a deny can match a record of the topic.
  security::Decision find_denial(security::Verb verb, std::string_view topic) const;

  Grant grant(security::Verb verb, std::string_view topic) const;
  /// For the retry topic of a group, whose members get the retries of the records that they may read.
  Grant grant_of_retries() const;

 private:
  const std::string& tenant() const { return rights_.principal().tenant; }
  /// These match every name that a record of the topic can have.
  std::vector<std::string> filters_of(std::string_view topic) const;
  security::Decision decide_by_name(security::Verb verb, std::string_view topic,
                                    std::optional<std::string_view> key) const;

  const security::Rights& rights_;
  const RouteTable& routes_;
};

/// Returns whether the topic holds retries or dead letters of other topics.
bool holds_copies(std::string_view topic);

}  // namespace braid
