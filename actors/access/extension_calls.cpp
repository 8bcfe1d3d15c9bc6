// Braid, Apache-2.0.
#include "actors/access/extension_calls.hpp"

#include "actors/access/record_acls.hpp"
#include "actors/door/caller.hpp"
#include "actors/door/door.hpp"
#include "actors/hooks/hooks.hpp"
#include "actors/log/calls/fields.hpp"

namespace braid::calls {

BRAID_FIELDS(RequestSender, &S::is_unlimited, &S::name, &S::tenant, &S::serial, &S::address, &S::roles);
BRAID_CALL_FIELDS(AskExtension, &S::extension, &S::shard, &S::method, &S::path, &S::body, &S::user, &S::query,
                  &S::headers, &S::is_of_anybody, &S::sender);
BRAID_CALL_FIELDS(AskExtensionNode, &S::extension, &S::method, &S::path);
BRAID_CALL_FIELDS(ExtensionAnswered, &S::is_taken, &S::status, &S::body, &S::is_json);

}  // namespace braid::calls

namespace braid {
namespace {

/// It has a name, so that the rights can be found in a request again.
struct MayAppend {
  std::shared_ptr<const security::Rights> rights;
  bool is_unlimited = false;
  std::shared_ptr<const RouteTable> routes = {};

  /// An extension uses whole names, and a tenant's ACLs are about its own.
  bool operator()(std::string_view topic) const {
    return rights->principal().tenant.empty() && RecordAcls(*rights, *routes).decide_whole(Verb::write, topic).allowed;
  }
};

std::optional<calls::RequestSender> find_sender(const ext::Request& request) {
  const auto* const known = request.may_append.target<MayAppend>();
  if (!known || known->rights->is_revoked()) return std::nullopt;
  const security::Principal& principal = known->rights->principal();
  return calls::RequestSender{known->is_unlimited,
                              principal.name,
                              principal.tenant,
                              principal.serial,
                              known->rights->from().text(),
                              {principal.roles.begin(), principal.roles.end()}};
}

security::Rights rights_of(const std::optional<calls::RequestSender>& sender, const Door& door) {
  const auto address = sender ? security::AddressRange::parse(sender->address) : std::nullopt;
  if (!address) return {};
  if (sender->is_unlimited) return security::Rights::unlimited();
  return {{sender->name, sender->tenant, {sender->roles.begin(), sender->roles.end()}, sender->serial},
          *address,
          *door.accounts()};
}

/// Without a shard, the node's own instance answers.
void answer_call(LogServices& services, const std::string& extension, std::optional<std::size_t> shard,
                 ext::Request request, const calls::Respond& respond) {
  std::optional<Extension::Responder> responder;
  for (const auto& each : Hooks::of(services).extensions())
    if (each->name == extension) responder = each->find_responder(0, shard);
  if (!responder) return respond(Errc::none, calls::encode(calls::ExtensionAnswered{}));
  const auto reply = [&home = services.loop, respond](ext::Response response) {
    home.post([respond,
               answer = calls::ExtensionAnswered{true, response.status, std::move(response.body), response.is_json}] {
      respond(Errc::none, calls::encode(answer));
    });
  };
  responder->loop->post([answer = responder->answer, request = std::move(request), reply] { answer(request, reply); });
}

/// One request to a shard that does not run on this node now.
class ShardRequest final : public Pinned<WakeTarget::base> {
 public:
  using Respond = std::function<void(std::optional<ext::Response>)>;

  ShardRequest(caf::actor_config& config, Loop& loop, LogServices& services, ShardId shard, calls::AskExtension request,
               Respond respond)
      : Pinned(config, loop),
        services_(services),
        shard_(shard),
        request_(std::move(request)),
        respond_(std::move(respond)),
        until_ms_(loop.now_ms() + kAwaitShardMs) {}
  const char* name() const override { return "extension-request"; }

 protected:
  behavior_type make_behavior() override {
    send_request();
    return {[](const Wake&) {}};
  }
  void on_exit() override {
    pause_ = {};
    Pinned::on_exit();
  }

 private:
  static constexpr std::int64_t kAwaitShardMs = 5000, kAskAgainMs = 20;
  /// A change may wait for a connector's target. The admin port waits a little longer.
  static constexpr calls::Patience kToRead{20'000, 0}, kToChange{50'000, 0};

  void send_request() {
    const bool only_reads = request_.method == "GET";
    calls::call(
        this, services_, {shard_}, request_, only_reads ? kToRead : kToChange,
        [this, only_reads](Result<calls::ExtensionAnswered, Errc> answer) {
          if (answer && answer->is_taken)
            return finish(ext::Response{answer->status, std::move(answer->body), answer->is_json});
          if (!answer && answer.error() != Errc::not_leader && !only_reads)
            return finish(ext::Response{503, "the shard has moved, and may or may not have done this: try again\n"});
          if (loop().now_ms() >= until_ms_) return finish(std::nullopt);
          pause_ = after(kAskAgainMs, [this, alive = WakeTarget(this)] { send_request(); });
        });
  }

  void finish(std::optional<ext::Response> response) {
    respond_(std::move(response));
    quit();
  }

  LogServices& services_;
  const ShardId shard_;
  const calls::AskExtension request_;
  const Respond respond_;
  const std::int64_t until_ms_;
  Timer pause_;
};

}  // namespace

void add_sender_rights(ext::Request& request, const security::Rights& rights, bool is_unlimited,
                       const Settings& settings) {
  const auto kept = std::make_shared<const security::Rights>(rights);
  // The routes are copied, because the extension asks on another thread, and settings change.
  const auto routes = std::make_shared<const RouteTable>(settings.routes, settings.mqtt_protocol.max_topic_levels);
  request.may_append = MayAppend{kept, is_unlimited, routes};
  request.may_publish = [kept, routes](std::string_view name, std::string_view topic) {
    if (!kept->principal().tenant.empty()) return false;
    return (topic.empty() ? kept->decide_live(Verb::write, name, routes->home_of(name))
                          : kept->decide_kept(Verb::write, name, topic))
        .allowed;
  };
}

void serve_extension_requests(LogServices& services, const Door& door) {
  services.call_handlers[static_cast<std::size_t>(calls::Kind::ask_extension)] =
      [&services, &door](const calls::Caller&, const cluster::CallBody& body, const calls::Respond& respond) {
        auto asked = calls::decode<calls::AskExtension>(body);
        if (!asked) return false;
        ext::Request request{std::move(asked->method), std::move(asked->path), std::move(asked->query),
                             std::move(asked->body),   std::move(asked->user), std::move(asked->headers),
                             asked->is_of_anybody};
        add_sender_rights(request, rights_of(asked->sender, door), asked->sender && asked->sender->is_unlimited,
                          services.settings);
        answer_call(services, asked->extension, asked->shard, std::move(request), respond);
        return true;
      };
  services.call_handlers[static_cast<std::size_t>(calls::Kind::ask_extension_node)] =
      [&services](const calls::Caller&, const cluster::CallBody& body, const calls::Respond& respond) {
        const auto asked = calls::decode<calls::AskExtensionNode>(body);
        if (asked)
          answer_call(services, asked->extension, std::nullopt, {asked->method, asked->path, {}, {}, {}}, respond);
        return asked.has_value();
      };
}

void ask_extension_on_other_nodes(PinnedBase& self, LogServices& services, const calls::AskExtensionNode& request,
                                  const std::function<void(std::vector<ext::Response>)>& done) {
  constexpr calls::Patience kAskOnce{1000, 0};
  struct Answers {
    std::size_t missing = 1;
    std::vector<ext::Response> all;
  };
  const auto answers = std::make_shared<Answers>();
  const auto finish_one = [answers, done] {
    if (--answers->missing == 0) done(std::move(answers->all));
  };
  const auto membership = services.cluster_interest.membership();
  for (const leases::Incarnation each : membership ? membership->all.unfenced() : std::vector<leases::Incarnation>()) {
    if (each.node.value == services.settings.node_id) continue;
    ++answers->missing;
    calls::call(&self, services, {ShardId{0}, std::nullopt, each.node}, request, kAskOnce,
                [answers, finish_one](Result<calls::ExtensionAnswered, Errc> answer) {
                  if (answer && answer->is_taken)
                    answers->all.push_back({answer->status, std::move(answer->body), answer->is_json});
                  finish_one();
                });
  }
  finish_one();
}

void ask_extension_shard(LogServices& services, const Extension& extension, std::size_t shard, ext::Request request,
                         std::function<void(std::optional<ext::Response>)> respond) {
  if (const auto responder = extension.find_responder(0, shard))
    return responder->loop->post([answer = responder->answer, request = std::move(request),
                                  respond = std::move(respond)] { answer(request, respond); });
  const TopicRef topic = services.is_replicated() ? services.directory.find(state_topic_of(extension)) : nullptr;
  if (!topic || !topic->internal || shard >= topic->partitions.size()) return respond(std::nullopt);
  std::optional<calls::RequestSender> sender = find_sender(request);
  spawn_on<ShardRequest>(services.loop, services, topic->partitions[shard].shard,
                         calls::AskExtension{extension.name, shard, std::move(request.method), std::move(request.path),
                                             std::move(request.body), std::move(request.user), std::move(request.query),
                                             std::move(request.headers), request.is_of_anybody, std::move(sender)},
                         std::move(respond));
}

}  // namespace braid
