// Braid, Apache-2.0.
#include "actors/admin/upkeep/acl_findings.hpp"

#include <fmt/format.h>

#include <set>

#include "actors/access/record_acls.hpp"
#include "model/reserved_topics.hpp"

namespace braid {
namespace {

constexpr std::size_t kMaxAclFindings = 50, kMaxAclSteps = 2'000'000;

class AclExamination {
 public:
  AclExamination(const security::Accounts& accounts, const RouteTable& routes, const std::vector<std::string>& topics)
      : accounts_(accounts), routes_(routes), topics_(topics) {}

  void examine(const std::string& subject) {
    const std::string name = subject.substr(subject.find(':') + 1);
    const bool is_user = subject.starts_with("user:");
    // The example of a role or of everybody needs a name, or no ACL with %u would match.
    security::Principal principal = is_user ? security::complete({name}, accounts_) : security::Principal{"any user"};
    if (subject.starts_with("role:")) principal.roles = {name};
    security::Rights rights(principal, {}, accounts_);
    rights.set_client("any client");
    for (const std::string& whole : topics_) {
      if (is_cut_short()) return;
      ++steps_;
      if (const auto topic = name_within(principal.tenant, whole)) examine_topic(subject, rights, *topic);
    }
  }

  std::vector<Finding> finish() {
    if (is_cut_short())
      findings_.push_back({"acls", Finding::Verdict::warning, "more users may be affected; see `braid acl list`"});
    return std::move(findings_);
  }

 private:
  bool is_cut_short() const { return findings_.size() >= kMaxAclFindings || steps_ >= kMaxAclSteps; }

  void note(const std::string& once, Finding::Verdict verdict, std::string text) {
    if (noted_.insert(once).second) findings_.push_back({"acls", verdict, std::move(text)});
  }

  void examine_topic(const std::string& subject, const security::Rights& rights, std::string_view topic) {
    using security::Verb;
    const RecordAcls acls(rights, routes_);
    if (is_inventory_topic(topic)) {
      if (rights.decide(Verb::write, {security::Kind::topic, "_braid"}) && !acls.decide_some(Verb::write, topic))
        note(subject, Finding::Verdict::fine,
             fmt::format("{0} cannot run `braid apply`; to allow that: braid acl allow '{0}' all topic:{1}", subject,
                         topic));
      return;
    }
    for (const Verb verb : {Verb::replay, Verb::write})
      if (const auto whole = acls.decide_whole(verb, topic); whole.is_forbidden() && rights.decide_topic(verb, topic))
        note(subject + whole.why(), Finding::Verdict::warning,
             fmt::format(
                 "{} cannot {} the topic {} over Kafka, because of the ACL '{}'; remove or narrow it to allow that",
                 subject, verb == Verb::write ? "write" : "read", topic, whole.why()));
    const security::Decision live = acls.decide_some(Verb::read, topic);
    if (live && live.rule && !acls.decide_some(Verb::replay, topic))
      note(std::string(live.subject) + live.why(), Finding::Verdict::fine,
           fmt::format("{0} gets live messages of the topic {1}, but not its history or streams; to allow that: "
                       "braid acl allow '{0}' replay 'mqtt:{2}'",
                       live.subject, topic, live.rule->names.text()));
  }

  const security::Accounts& accounts_;
  const RouteTable& routes_;
  const std::vector<std::string>& topics_;
  std::set<std::string> noted_;
  std::vector<Finding> findings_;
  std::size_t steps_ = 0;
};

}  // namespace

std::vector<Finding> examine_acls(const security::Accounts& accounts, const RouteTable& routes,
                                  const std::vector<std::string>& topics) {
  AclExamination examination(accounts, routes, topics);
  accounts.each_account([&](const std::string& subject, const security::Account&) { examination.examine(subject); });
  return examination.finish();
}

}  // namespace braid
