// Braid, Apache-2.0.
//
// A group and its members in one form, whichever of the four kinds it is.
#pragma once

#include "actors/admin/call/call.hpp"

namespace braid {

struct GroupFacts {
  struct Member {
    std::string id, client_id, host;
    std::optional<std::string> instance;
    std::map<std::string, std::vector<std::int32_t>> assigned;  ///< by the whole names of topics
  };
  ListedGroup group;  ///< dead: there is none
  std::vector<Member> members;
};

/// Of a whole name.
void describe_group(AdminCall& call, const std::string& name, std::function<void(GroupFacts&)> then);

}  // namespace braid
