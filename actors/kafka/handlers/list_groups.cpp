// Braid, Apache-2.0.
//
// ListGroups: the groups of all coordinators, filtered by state and by type.
#include <algorithm>
#include <memory>
#include <set>

#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {

namespace {

std::string lower(std::string_view text) {
  const std::size_t begin = std::min(text.find_first_not_of(" \t\r\n"), text.size());
  std::string result(text.substr(begin, text.find_last_not_of(" \t\r\n") + 1 - begin));
  std::transform(result.begin(), result.end(), result.begin(),
                 [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; });
  return result;
}
std::set<std::string> lower(const std::vector<Text>& texts) {
  std::set<std::string> result;
  for (const Text& text : texts) result.insert(lower(text.view()));
  return result;
}

struct ListGroupsWork {
  Session& session;
  Call call;
  std::set<std::string> states, types;  ///< empty: any
  ListGroupsResponse response;
  std::size_t left = 1;  ///< coordinators asked, and the handler itself

  ListGroupsWork(Session& its_session, const Call& its_call, const ListGroupsRequest& request)
      : session(its_session),
        call(its_call),
        states(lower(request.states_filter)),
        types(lower(request.types_filter)) {}

  void one_done() {
    if (--left > 0) return;
    if (response.error_code != ErrorCode::none) response.groups.clear();
    respond_with(session, call, response.groups.size(),
                 [answer = std::move(response)]() mutable { return std::move(answer); });
  }
  /// There may be a hundred thousand groups: their names share a block.
  void add(const GroupsListed& listed) {
    if (listed.error != ErrorCode::none) response.error_code = listed.error;
    std::size_t bytes = 0;
    for (const ListedGroup& group : listed.groups) bytes += group.group.size() + group.protocol_type.size();
    ByteWriter writer(bytes);
    for (const ListedGroup& group : listed.groups) {
      writer.raw(group.group);
      writer.raw(group.protocol_type);
    }
    const Bytes names = writer.finish();
    std::size_t at = 0;
    for (const ListedGroup& group : listed.groups) {
      const std::size_t name = at, type = at + group.group.size();
      at = type + group.protocol_type.size();
      const std::string_view state = to_string(group.state);
      if (!states.empty() && states.count(lower(state)) == 0) continue;
      const std::string_view kind = to_string(group.kind);
      if (!types.empty() && types.count(std::string(kind)) == 0) continue;
      response.groups.push_back({Text(names.slice(name, type - name)), Text(names.slice(type, at - type)),
                                 Text::literal(state), Text::literal(kind)});
    }
  }
};

}  // namespace

void list_groups(Session& session, const Call& call, ListGroupsRequest request) {
  const auto work = std::make_shared<ListGroupsWork>(session, call, request);
  work->left += session.access().list_groups(&session, [work](const GroupsListed& listed) {
    work->add(listed);
    work->one_done();
  });
  work->one_done();
}

}  // namespace braid::kafka
