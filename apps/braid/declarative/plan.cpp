// Braid, Apache-2.0.
#include "apps/braid/declarative/plan.hpp"

#include <algorithm>

#include "apps/braid/declarative/kinds.hpp"
#include "apps/braid/declarative/target.hpp"

namespace braid::cli::declarative {
namespace {

constexpr int kMaxReferenceDepth = 100;

/// Security settings come last, because they can require the users and ACLs of the same files.
std::pair<std::ptrdiff_t, std::int64_t> creation_order(const Resource& resource) {
  const auto all = kinds();
  const bool is_last = resource.kind == &setting_kind() && resource.text("name").starts_with("security.");
  return {is_last ? std::ssize(all) : std::ranges::find(all, resource.kind) - all.begin(), resource.rank};
}

class Planner {
 public:
  Planner(Target& target, const Scope& scope) : outlook_{target}, scope_(scope) {}

  Plan make(const std::vector<Resource>& wanted) {
    for (const Resource& resource : wanted) declare(resource);
    for (const Resource& resource : wanted) compare(outlook_.wanted.at(resource.id), 0);
    std::ranges::stable_sort(plan_.changes, {}, [](const Change& each) { return creation_order(each.resource); });
    find_deletions();
    if (scope_.pruning != Pruning::off) prune();
    return std::move(plan_);
  }

 private:
  void declare(const Resource& resource) {
    const auto [first, is_new] = outlook_.wanted.emplace(resource.id, resource);
    // Lists of operations may overlap, and the same ACL twice is no contradiction.
    if (is_new || resource.kind == &acl_kind()) return;
    const Problem other = first->second.source.problem({});
    report(resource,
           {"", "the " + resource.id + " is also declared at " + other.file + ':' + std::to_string(other.line)});
  }

  /// Compares what the resource refers to first, so that its change comes first.
  void compare(Resource& wanted, int depth) try {
    if (!compared_.insert(wanted.id).second) return;
    if (depth > kMaxReferenceDepth) throw Invalid{"", "its references are nested too deeply"};
    for (const std::string& id : wanted.kind->needs(wanted)) {
      if (const auto needed = outlook_.wanted.find(id); needed != outlook_.wanted.end())
        compare(needed->second, depth + 1);
      else if (!wanted.kind->has_optional_needs() && !outlook_.target.find(id))
        throw Invalid{"", "the " + id + " does not exist"};
    }
    const Resource* live = outlook_.target.find(wanted.id);
    for (const std::string_view field : wanted.left_open)
      if (live) wanted.set(field, live->get(field));
    wanted.kind->check(outlook_, wanted, live);
    if (live && live->spec == wanted.spec && wanted.secret.empty()) {
      ++plan_.unchanged;
      return;
    }
    // Every setting has a value, so setting one that is at its default counts as creating it.
    const bool is_new = !live || (live->is_implicit && wanted.kind == &setting_kind());
    if (live) wanted.instance = live->instance;
    outlook_.changing.insert(wanted.id);
    plan_.changes.push_back(
        {is_new ? Change::Action::create : Change::Action::update, wanted, live ? live->spec : Json()});
  } catch (const Invalid& invalid) {
    report(wanted, invalid);
  }

  void find_deletions() {
    for (std::size_t i = 0; i < plan_.changes.size(); ++i) {
      Change& change = plan_.changes[i];
      change.why = change.resource.kind->deletion_by(outlook_, change, std::span(plan_.changes).first(i));
      if (change.why.empty() || scope_.may_delete_by_change) continue;
      report(change.resource,
             {"", "this change of the " + change.resource.id + " can delete messages: " + change.why +
                      "; declare what the broker has, or allow it with " + std::string(scope_.option)});
    }
  }

  void prune() {
    std::vector<Resource> candidates;
    for (const auto& [id, instance] : scope_.owned) {
      if (outlook_.wanted.contains(id) || !kind_of(id)) continue;
      const Resource* live = outlook_.target.find(id);
      if (!live || (!instance.empty() && instance != live->instance) ||
          (live->is_implicit && live->kind == &setting_kind()))
        plan_.vanished.push_back(id);
      else
        candidates.push_back(*live);
    }
    std::ranges::stable_sort(candidates, std::greater(), creation_order);
    for (const Resource& live : candidates) {
      Change change{Change::Action::remove, live, live.spec};
      change.why = live.kind->deletion_by(outlook_, change, plan_.changes);
      if (std::string why = why_kept(live, change.why); !why.empty())
        change = {Change::Action::keep, live, {}, std::move(why)};
      else
        removed_.insert(live.id);
      plan_.changes.push_back(std::move(change));
    }
    for (const auto& [id, resource] : outlook_.wanted)
      for (const std::string& needed : resource.kind->needs(resource))
        if (removed_.contains(needed)) report(resource, {"", "it refers to the " + needed + ", which would be pruned"});
  }

  std::string why_kept(const Resource& live, const std::string& deletion) {
    if (const auto other = scope_.others.find(live.id); other != scope_.others.end())
      return "the owner " + other->second + " declares it";
    if (!deletion.empty() && scope_.pruning != Pruning::delete_messages)
      return "deleting it can delete messages: " + deletion;
    const std::string foreign = find_dependent_of_others(live);
    return foreign.empty() ? find_dependent(live) : foreign;
  }

  /// The broker deletes ACLs with their user or virtual host, and bindings with their queue or exchange.
  std::string find_dependent_of_others(const Resource& live) {
    if (!needed_by_others_) {
      needed_by_others_.emplace();
      for (const auto& [id, owner] : scope_.others) {
        const Kind* const kind = kind_of(id);
        const Resource* dependent = kind == &acl_kind() || kind == &binding_kind() ? outlook_.target.find(id) : nullptr;
        for (const std::string& needed : dependent ? kind->needs(*dependent) : std::vector<std::string>())
          needed_by_others_->emplace(needed, id);
      }
    }
    const auto found = needed_by_others_->find(live.id);
    if (found == needed_by_others_->end()) return {};
    return "the " + found->second + " of the owner " + scope_.others.at(found->second) + " depends on it";
  }

  /// Deleting a virtual host or an exchange would also delete what others have created in it or bound to it.
  std::string find_dependent(const Resource& live) {
    if (live.kind != &vhost_kind() && live.kind != &exchange_kind() && live.kind != &schema_kind()) return {};
    if (!dependents_) {
      dependents_.emplace();
      for (const Kind* kind : {&queue_kind(), &exchange_kind(), &binding_kind(), &policy_kind(), &schema_kind()})
        for (const auto& [id, resource] : outlook_.target.live(*kind))
          for (const std::string& needed : kind->needs(resource)) (*dependents_)[needed].push_back(&resource);
    }
    const auto is_removed = [&](const std::string& id) { return removed_.contains(id); };
    for (const Resource* dependent : (*dependents_)[live.id]) {
      // A binding goes with its queue.
      if (dependent->kind == &binding_kind() && std::ranges::any_of(binding_kind().needs(*dependent), is_removed))
        continue;
      if (!is_removed(dependent->id)) return "the " + dependent->id + " depends on it";
    }
    return {};
  }

  void report(const Resource& resource, const Invalid& invalid) {
    plan_.problems.push_back(resource.source.problem(invalid));
  }

  Outlook outlook_;
  const Scope& scope_;
  Plan plan_;
  std::set<std::string> compared_, removed_;
  std::optional<std::map<std::string, std::vector<const Resource*>>> dependents_;
  std::optional<std::map<std::string, std::string>> needed_by_others_;
};

bool is_put(const Change& change) {
  return change.action == Change::Action::create || change.action == Change::Action::update;
}

/// Takes either creations and updates of one kind, or a single other change.
void carry_out_batch(Target& target, std::span<Change> batch) try {
  Change& first = batch.front();
  const Kind& kind = *first.resource.kind;
  if (is_put(first)) {
    kind.put_all(target, batch);
    for (const Change& change : batch) target.live(kind)[change.resource.id] = change.resource;
  } else if (first.action == Change::Action::remove) {
    kind.remove(target, first.resource);
    target.live(kind).erase(first.resource.id);
    first.is_done = true;
  }
} catch (const Failure& failure) {
  const Resource& failed = std::ranges::find(batch, false, &Change::is_done)->resource;
  const Problem at = failed.source.problem({});
  const std::string place = at.file.empty() ? "" : at.file + ':' + std::to_string(at.line) + ": ";
  // Settings change in one request, and the broker's message names the one at fault.
  fail((failed.kind == &setting_kind() ? "settings" : place + failed.id) + ": " + failure.text, failure.exit_code);
}

}  // namespace

Plan make_plan(Target& target, const std::vector<Resource>& wanted, const Scope& scope) {
  return Planner(target, scope).make(wanted);
}

void carry_out(Target& target, Plan& plan) {
  for (std::span<Change> rest = plan.changes; !rest.empty();) {
    std::size_t count = 1;
    while (count < rest.size() && is_put(rest[count]) &&
           creation_order(rest[count].resource).first == creation_order(rest.front().resource).first)
      ++count;
    carry_out_batch(target, rest.first(count));
    rest = rest.subspan(count);
  }
}

}  // namespace braid::cli::declarative
