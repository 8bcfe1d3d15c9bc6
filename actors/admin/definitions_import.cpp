// Braid, Apache-2.0.
//
// An export, RabbitMQ's or our own, is defined again: virtual hosts first, then queues, exchanges, and what binds them.
// Policies come last, the strongest first, and operators' behind the others: a limit drops messages at once, so their
// way out and the exceptions to it have to be there.
// As in RabbitMQ what is there already stays as it is, and the first definition that is refused ends it.
// What there is nothing for here (parameters of plugins) is left out, and named in the answer.
#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "actors/admin/amqp_table.hpp"
#include "actors/admin/definitions.hpp"
#include "actors/admin/definitions_json.hpp"
#include "actors/admin/usage/rabbitmq_limits.hpp"
#include "actors/vhosts/definitions/policy.hpp"
#include "runtime/log.hpp"

namespace braid {
namespace {

/// Requests to the definitions actor that are on their way at a time; it makes a batch of them.
constexpr std::size_t kAtOnce = 64;
constexpr std::size_t kMaxLeftOut = 1000;

class Import : public std::enable_shared_from_this<Import> {
 public:
  Import(AdminAgent* self, Services& services, std::shared_ptr<const Json> definitions, std::optional<std::string> only,
         AdminReply<std::vector<std::string>> reply)
      : self_(self),
        services_(services),
        definitions_(std::move(definitions)),
        only_(std::move(only)),
        reply_(std::move(reply)) {}

  void begin() {
    if (!definitions_->get<Json::Object>())
      failed_ = AdminError{Errc::invalid_setting, "expected an object, not " + std::string(definitions_->type_name())};
    self_->loop().offload([lists = lists_, tree = definitions_] { *lists = in_order(*tree); },
                          self_->guard([self = shared_from_this()] { self->go_on(); }));
  }

 private:
  using Take = void (Import::*)(const Json&);
  struct Kind {
    std::string_view list;
    Take take;
    bool has_priorities = false;
  };
  static std::span<const Kind> kinds() {
    static constexpr Kind all[] = {
        {"vhosts", &Import::take_vhost},          {"queues", &Import::take_queue},
        {"exchanges", &Import::take_exchange},    {"bindings", &Import::take_binding},
        {"policies", &Import::take_policy, true}, {"parameters", &Import::take_parameter, true}};
    return all;
  }

  using Lists = std::vector<std::vector<const Json*>>;  ///< by kind
  static Lists in_order(const Json& definitions) {
    const auto rank = [](const Json* each) {
      const Json* value = each->find("value");
      const Json* priority = (value ? value : each)->find("priority");
      const auto* number = priority ? priority->get<std::int64_t>() : nullptr;
      return std::pair(number ? -static_cast<double>(*number) : 0, each->text("name"));
    };
    Lists lists;
    for (const Kind& kind : kinds()) {
      auto& list = lists.emplace_back();
      for (const Json& each : definitions.items(kind.list)) list.push_back(&each);
      if (kind.has_priorities) std::ranges::stable_sort(list, {}, rank);
    }
    return lists;
  }
  void leave_out(std::string what) {
    if (left_out_.size() < kMaxLeftOut) left_out_.push_back(std::move(what));
  }

  /// Kinds one after the other, since each needs those before; in parts, each when the one before is answered.
  void go_on() {
    while (missing_ == 0 && !failed_ && kind_ < kinds().size()) {
      const auto& list = (*lists_)[kind_];
      if (next_ == list.size()) {
        ++kind_;
        next_ = 0;
        continue;
      }
      ++missing_;
      for (std::size_t i = 0; i < kAtOnce && next_ < list.size() && !failed_; ++i)
        (this->*kinds()[kind_].take)(*list[next_++]);
      if (--missing_ == 0) return later();
    }
    if (missing_ > 0 || done_) return;
    done_ = true;
    // A large tree takes its time to fall.
    self_->loop().offload([tree = std::move(definitions_)]() mutable { tree.reset(); }, [] {});
    if (failed_) return reply_(Unexpected{*failed_});
    for (const std::string& each : left_out_) log::warning("admin", "an import skipped {}", each);
    reply_(std::move(left_out_));
  }
  void later() {
    self_->loop().post(self_->guard([self = shared_from_this()] { self->go_on(); }));
  }
  void fail(const std::string& what, AdminError error) {
    error.text = what + ": " + error.text;
    if (!failed_) failed_ = std::move(error);
  }

  template <class Reply, class Request>
  void define(std::string what, const Request& request) {
    ++missing_;
    const auto one_less = [self = shared_from_this()] {
      if (--self->missing_ == 0) self->go_on();
    };
    ask(
        self_, services_.amqp_definitions, request,
        [self = shared_from_this(), what, one_less](const Reply& reply) {
          if (reply.refusal) self->fail(what, error_of(*reply.refusal));
          one_less();
        },
        [self = shared_from_this(), what, one_less](const caf::error&) {
          self->fail(what, {Errc::shutting_down, "the broker is stopping"});
          one_less();
        });
  }

  // -- what is said of one --------------------------------------------------------------------------------------------

  static std::string text(const Json& of, std::string_view name) {
    const Json* value = of.find(name);
    const auto* text = value ? value->get<std::string>() : nullptr;
    return text ? *text : std::string();
  }
  static bool flag(const Json& of, std::string_view name) {
    const Json* value = of.find(name);
    const auto* flag = value ? value->get<bool>() : nullptr;
    return flag && *flag;
  }
  std::string vhost(const Json& of) const { return only_ ? *only_ : text(of, "vhost"); }
  std::string named(std::string_view kind, const Json& of) const {
    return std::string(kind) + " '" + text(of, "name") + "' in vhost '" + vhost(of) + "'";
  }
  /// Nothing when they cannot be; then the import has failed.
  std::optional<Bytes> arguments(const std::string& what, const Json& of) {
    const Json* value = of.find("arguments");
    const auto* list = value ? value->get<Json::Array>() : nullptr;  // how some write an empty table
    if (!value || (list && list->empty())) return Bytes();
    auto table = to_table(*value);
    if (table) return std::move(*table);
    fail(what, {Errc::invalid_setting, "'arguments': " + table.error()});
    return {};
  }

  void take_vhost(const Json& each) {
    const std::string name = text(each, "name"), what = "vhost '" + name + "'";
    Json::Object fields = each.get<Json::Object>() ? *each.get<Json::Object>() : Json::Object();
    if (const Json* limits = each.find("limits"); limits && limits->get<Json::Object>()) {
      set_limits(name, *limits->get<Json::Object>());
      std::erase_if(fields, [](const auto& field) { return field.first == "limits"; });
    }
    const auto vhost = read_vhost(each.get<Json::Object>() ? Json(std::move(fields)) : each, name);
    if (!vhost) return fail(what, {Errc::invalid_setting, vhost.error()});
    const auto request = vhost_request(*vhost);
    if (!request) return fail(what, {Errc::invalid_setting, request.error()});
    define<amqp::Defined>(what, *request);
  }

  void take_policy(const Json& each) { set_policy(each, text(each, "name"), vhost(each), false); }
  void take_parameter(const Json& each) {
    const Json* value = each.find("value");
    if (text(each, "component") == "operator_policy" && value)
      return set_policy(*value, text(each, "name"), vhost(each), true);
    if (text(each, "component") == "vhost-limits" && value && value->get<Json::Object>())
      return set_limits(vhost(each), *value->get<Json::Object>());
    leave_out(named("parameter " + text(each, "component"), each) + ": there is no such plugin");
  }
  void set_limits(const std::string& vhost, const Json::Object& limits) {
    const std::string what = "the limits of vhost '" + vhost + "'";
    AlterClientQuotas request;
    for (const auto& [key, value] : limits) {
      const auto change = kVhostLimits.change(vhost, key, &value);
      if (!change) return fail(what, {Errc::invalid_setting, change.error()});
      request.changes.push_back(*change);
    }
    ++missing_;
    const auto finish = [self = shared_from_this(), what](Errc error, const std::string& reason) {
      if (error != Errc::none) self->fail(what, {error, reason});
      if (--self->missing_ == 0) self->go_on();
    };
    ask(
        self_, services_.catalog, std::move(request),
        [finish](const ClientQuotasAltered& done) {
          for (const ChangeOutcome& each : done.changes)
            if (each.error != Errc::none) return finish(each.error, each.reason);
          finish(done.error, done.reason);
        },
        [finish](const caf::error&) { finish(Errc::shutting_down, "the broker is stopping"); });
  }
  void set_policy(const Json& body, const std::string& name, const std::string& vhost, bool of_operator) {
    const std::string what = (of_operator ? "operator policy '" : "policy '") + name + "' in vhost '" + vhost + "'";
    auto policy = read_policy(body, vhost, name, of_operator);
    // Without such a policy, queues or streams would grow until the disk is full.
    const auto skip = [&](const std::string& why) {
      const Json* rules = body.find("definition");
      for (const char* key : {"max-length", "max-length-bytes", "max-age", "message-ttl", "expires"})
        if (rules && rules->find(key)) return fail(what, {Errc::invalid_setting, why});
      leave_out(what + ": " + why);
    };
    if (!policy) return skip(policy.error());
    for (const auto& [key, value] : policy->definition)
      if (key == "max-age" && of_operator) return skip("an operator policy cannot set max-age");
    // What is said to plugins does not keep the rest from being in force.
    std::erase_if(policy->definition, [&](const auto& key) {
      if (amqp::is_policy_key(key.first, of_operator)) return false;
      leave_out("'" + key.first + "' of " + what + ": there is no such policy setting");
      return true;
    });
    // It still keeps weaker ones off its queues, whose limits would drop messages. None may be empty.
    if (policy->definition.empty()) policy->definition.emplace("queue-mode", "default");
    const auto request = policy_request(*policy);
    if (!request) return skip(request.error());
    define<amqp::Defined>(what, *request);
  }

  void take_queue(const Json& each) {
    amqp::DefineQueue request;
    request.vhost = vhost(each);
    request.name = text(each, "name");
    request.durable = flag(each, "durable");
    request.auto_delete = flag(each, "auto_delete");
    request.from_export = true;
    const auto view = services_.amqp.find(request.vhost);
    if (view && view->find_queue(request.name)) return;
    const std::string what = named("queue", each);
    const auto table = arguments(what, each);
    if (!table) return;
    request.arguments = *table;
    define<amqp::QueueDefined>(what, request);
  }

  void take_exchange(const Json& each) {
    amqp::DefineExchange request;
    request.vhost = vhost(each);
    request.name = text(each, "name");
    request.type = text(each, "type");
    request.durable = flag(each, "durable");
    request.auto_delete = flag(each, "auto_delete");
    request.internal = flag(each, "internal");
    const auto view = services_.amqp.find(request.vhost);
    if (view && view->topology().find_exchange(request.name)) return;
    const std::string what = named("exchange", each);
    if (request.name.starts_with("amq.")) return leave_out(what + ": its name is reserved");
    const auto table = arguments(what, each);
    if (!table) return;
    request.arguments = *table;
    define<amqp::Defined>(what, request);
  }

  void take_binding(const Json& each) {
    amqp::DefineBinding request;
    request.vhost = vhost(each);
    request.source = text(each, "source");
    request.destination = text(each, "destination");
    request.to_exchange = text(each, "destination_type") == "exchange";
    request.key = text(each, "routing_key");
    const std::string what =
        "the binding from '" + request.source + "' to '" + request.destination + "' in vhost '" + request.vhost + "'";
    const auto table = arguments(what, each);
    if (!table) return;
    request.arguments = *table;
    define<amqp::Defined>(what, request);
  }

  AdminAgent* const self_;
  Services& services_;
  std::shared_ptr<const Json> definitions_;
  const std::shared_ptr<Lists> lists_ = std::make_shared<Lists>();  ///< into that
  const std::optional<std::string> only_;
  const AdminReply<std::vector<std::string>> reply_;
  std::size_t kind_ = 0, next_ = 0;
  std::size_t missing_ = 0;  ///< answers
  std::optional<AdminError> failed_;
  std::vector<std::string> left_out_;
  bool done_ = false;
};

}  // namespace

void import_definitions(AdminAgent* self, Services& services, std::shared_ptr<const Json> definitions,
                        std::optional<std::string> vhost, AdminReply<std::vector<std::string>> reply) {
  std::make_shared<Import>(self, services, std::move(definitions), std::move(vhost), std::move(reply))->begin();
}

}  // namespace braid
