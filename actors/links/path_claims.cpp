// Braid, Apache-2.0.
#include "actors/links/path_claims.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "model/field_coding.hpp"

namespace braid::links {
namespace {

constexpr char kClaimKey = 'C';
/// A link can bring the records of so many other sites.
constexpr std::size_t kMaxClaimsOfScope = 20'000;
constexpr int kOwnerIsAway = 423;

/// The flow that has an origin.
struct Owner {
  std::string scope, source, target, label;
  bool is_direct = false;
  static auto fields(auto& it) { return std::tie(it.scope, it.source, it.target, it.label, it.is_direct); }

  std::string flow() const { return scope + source; }
};

struct ClaimOnWire {
  TopicId target;
  Owner owner;
  std::string direct_origin;
  std::vector<std::string> origins;
  static auto fields(auto& it) { return std::tie(it.target, it.owner, it.direct_origin, it.origins); }
};

template <class Value>
std::string to_fields(const Value& value) {
  ByteWriter out;
  FieldWriter(out).write(value);
  return std::string(out.view());
}

template <class Value>
Value from_fields(std::string_view text) {
  Value value;
  FieldReader(Bytes::literal(text)).read(value);
  return value;
}

std::string claim_prefix(const TopicId& target) {
  return kClaimKey + std::string(target.bytes.begin(), target.bytes.end());
}

}  // namespace

void claim_origins(LogServices& services, const PathRequest& request, std::function<void(PathVerdict)> done) {
  const ClaimOnWire wire{request.target,
                         {request.scope, request.source, request.target_name, request.label},
                         request.direct_origin,
                         {request.origins.begin(), request.origins.end()}};
  federation::ask_shard(
      services, federation::selector_of(claim_prefix(request.target)), kClaimPath, to_fields(wire),
      [done = std::move(done)](const ext::Response& answer) {
        if (answer.status != 200)
          return done({answer.body.substr(0, answer.body.find('\n')), {}, answer.status == kOwnerIsAway});
        const auto skipped = from_fields<std::vector<std::string>>(answer.body);
        done({{}, {skipped.begin(), skipped.end()}});
      });
}

struct PathClaims::Claiming {
  ClaimOnWire request;
  federation::Respond respond;
  std::map<std::string, FlowState> states = {};
  std::size_t missing = 1;
  std::optional<ext::Response> refusal = {};
  std::vector<std::string> skipped = {}, former_scopes = {};  ///< The second has an entry for each new claim.
};

PathClaims::PathClaims(const federation::JobHost& host) : host_(host) {
  delete_claims_of_deleted_topics();
}

void PathClaims::delete_claims_of_deleted_topics() {
  const ext::Shard::State& state = host_.shard.state();
  std::vector<std::string> unused;
  for (auto at = state.lower_bound(std::string(1, kClaimKey)); at != state.end() && at->first.starts_with(kClaimKey);
       ++at)
    if (host_.instance.services.directory.find(from_fields<TopicId>(std::string_view(at->first).substr(1))))
      ++counts_[from_fields<Owner>(at->second).scope];
    else
      unused.push_back(at->first);
  if (unused.empty()) return;
  const auto fill = [unused](ext::Transaction& transaction) {
    for (const std::string& key : unused) transaction.put(key, std::nullopt);
  };
  host_.shard.commit(fill, [](const ext::Status&) {});
}

void PathClaims::take_request(const std::string& body, const federation::Respond& respond) {
  ask_owners(std::make_shared<Claiming>(Claiming{from_fields<ClaimOnWire>(body), respond}));
}

void PathClaims::ask_owners(const std::shared_ptr<Claiming>& claiming) {
  const auto count_answer = [this, claiming] {
    if (--claiming->missing != 0) return;
    host_.shard.commit(
        [this, claiming](ext::Transaction& transaction) { decide(transaction, *claiming); },
        [this, claiming](const ext::Status& status) {
          if (!status) return claiming->respond({503, status.text});
          for (const std::string& former : claiming->former_scopes) {
            ++counts_[claiming->request.owner.scope];
            if (!former.empty() && --counts_[former] == 0) counts_.erase(former);
          }
          claiming->respond(claiming->refusal.value_or(ext::Response{200, to_fields(claiming->skipped)}));
        });
  };
  const ClaimOnWire& request = claiming->request;
  for (const std::string& origin : request.origins) {
    const auto stored = host_.shard.state().find(claim_prefix(request.target) + origin);
    if (stored == host_.shard.state().end()) continue;
    const auto owner = from_fields<Owner>(stored->second);
    if (owner.flow() == request.owner.flow() || !claiming->states.emplace(owner.flow(), FlowState::away).second)
      continue;
    ++claiming->missing;
    const auto take = [claiming, owner, count_answer](const ext::Response& answer) {
      const Json flows = answer.status == 200 ? parse_json(answer.body).value_or({}) : Json();
      const std::string target = flows.text(owner.source);
      const bool is_gone = answer.status == 404 || (flows != Json() && !flows.find(owner.source)) ||
                           (!target.empty() && target != owner.target);
      claiming->states[owner.flow()] = is_gone ? FlowState::gone : target.empty() ? FlowState::away : FlowState::open;
      count_answer();
    };
    federation::ask_shard(host_.instance.services, federation::selector_of(owner.scope), kFlowsPath, owner.scope,
                          host_.instance.guard(take));
  }
  count_answer();
}

void PathClaims::decide(ext::Transaction& transaction, Claiming& claiming) const {
  const ClaimOnWire& request = claiming.request;
  const auto counted = counts_.find(request.owner.scope);
  for (const std::string& origin : request.origins) {
    const std::string key = claim_prefix(request.target) + origin;
    const std::optional<std::string> stored = transaction.get(key);
    const Owner owner = stored ? from_fields<Owner>(*stored) : Owner();
    if (stored && owner.flow() == request.owner.flow()) continue;
    const auto known = claiming.states.find(owner.flow());
    const FlowState state = !stored                          ? FlowState::gone
                            : known == claiming.states.end() ? FlowState::away
                                                             : known->second;
    const bool is_direct = origin == request.direct_origin;
    if (state == FlowState::open && owner.is_direct && !is_direct) {
      claiming.skipped.push_back(origin);
    } else if (state != FlowState::gone) {
      const bool is_away = state == FlowState::away;
      claiming.refusal = {is_away ? kOwnerIsAway : 409,
                          fmt::format("this is a second path: {} brings the same records to '{}'{}. Remove one of the "
                                      "two; a site that is gone needs `braid link forget` there",
                                      owner.label, request.owner.target, is_away ? ", and is not doing so now" : "")};
      return;
    } else if ((counted == counts_.end() ? 0 : counted->second) + claiming.former_scopes.size() >= kMaxClaimsOfScope) {
      claiming.refusal = {
          409, fmt::format("a link brings records from at most {} topics of other sites", kMaxClaimsOfScope)};
      return;
    } else {
      Owner claimant = request.owner;
      claimant.is_direct = is_direct;
      transaction.put(key, to_fields(claimant));
      claiming.former_scopes.push_back(owner.scope);
    }
  }
}

}  // namespace braid::links
