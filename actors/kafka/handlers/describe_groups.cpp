// Braid, Apache-2.0.
//
// DescribeGroups: state and members of groups, each asked at its own coordinator. A group that nobody knows is "Dead",
// which is no error before version 6.
#include <memory>

#include "actors/kafka/handlers/authorized_operations.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/handlers/text.hpp"
#include "actors/kafka/large_requests.hpp"
#include "actors/kafka/session.hpp"

namespace braid::kafka {

namespace {

constexpr std::int16_t kFirstDescribeGroupsWithNotFound = 6;

struct DescribeGroupsWork {
  Session& session;
  Call call;
  const security::Rights rights = session.access().rights();
  bool include_operations;
  std::vector<Text> names;
  std::vector<GroupDescription> groups;
  std::size_t left = 1;  ///< groups asked for, and the handler itself

  DescribeGroupsWork(Session& its_session, const Call& its_call, DescribeGroupsRequest request)
      : session(its_session),
        call(its_call),
        include_operations(request.include_authorized_operations),
        names(std::move(request.groups)),
        groups(names.size()) {}

  DescribeGroupsResponse response() const {
    DescribeGroupsResponse response;
    response.groups.resize(groups.size());
    for (std::size_t i = 0; i < groups.size(); ++i) {
      response.groups[i].group_id = names[i];
      fill(response.groups[i], groups[i]);
    }
    return response;
  }
  void fill(DescribeGroupsResponse::Group& place, const GroupDescription& group) const {
    place.error_code = group.error;
    if (group.error != ErrorCode::none) return;
    place.group_state = Text(to_string(group.state));
    place.protocol_type = Text(group.protocol_type);
    place.protocol_data = Text(group.protocol);
    if (include_operations)
      place.authorized_operations = authorized_operations(rights, {Kind::group, place.group_id.view()});
    if (group.state == GroupState::dead && call.version >= kFirstDescribeGroupsWithNotFound) {
      place.error_code = ErrorCode::group_id_not_found;
      place.error_message = Text("there is no group \"" + place.group_id.str() + "\"");
    }
    place.members.reserve(group.members.size());
    for (const DescribedMember& member : group.members)
      place.members.push_back({Text(member.member), text(member.instance), Text(member.client_id),
                               Text(member.client_host), member.metadata, member.assignment});
  }
};

void one_done(const std::shared_ptr<DescribeGroupsWork>& work) {
  if (--work->left != 0) return;
  std::size_t members = 0;
  for (const GroupDescription& group : work->groups) members += group.members.size();
  respond_with(work->session, work->call, members, [work] { return work->response(); });
}

}  // namespace

void describe_groups(Session& session, const Call& call, DescribeGroupsRequest request) {
  const auto work = std::make_shared<DescribeGroupsWork>(session, call, std::move(request));
  for (std::size_t i = 0; i < work->names.size(); ++i) {
    ++work->left;
    session.ask_coordinator(session.access().open_group_on_any_node(Verb::describe, work->names[i].view()),
                            DescribeGroup{}, GroupDescription{}, [work, i](GroupDescription group) {
                              work->groups[i] = std::move(group);
                              one_done(work);
                            });
  }
  one_done(work);
}

}  // namespace braid::kafka
