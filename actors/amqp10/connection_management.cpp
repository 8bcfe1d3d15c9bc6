// Braid, Apache-2.0.
//
// Two services that take requests on one link and reply on another. `/management` is RabbitMQ's: HTTP over AMQP on a
// pair of links of one name, with the method in `subject`, the path in `to`, and maps for bodies. `$cbs` takes tokens
// (AMQP Claims-based Security), which is the first thing that Azure's clients do.
#include <fmt/format.h>

#include "actors/amqp10/connection.hpp"
#include "actors/vhosts/definitions/queue_arguments.hpp"

namespace braid::amqp10 {

namespace {

constexpr std::size_t kMostRequestBytes = 64u << 10, kMostWaitingReplies = 64;
/// Of one queue or exchange, for a request to look through.
constexpr std::uint32_t kMostBindingsSeen = 100'000, kMostBindingsListed = 100;

bool flag_in(const Value& map, std::string_view name, bool otherwise) {
  const Value value = map.find(name);
  return value.type() == Type::boolean ? value.as_bool() : otherwise;
}

Bytes arguments_in(const Value& map) {
  amqp::TableWriter table;
  put_entries(table, map.find("arguments"));
  return Bytes::copy(table.table().encoded());
}

/// `src=e;dstq=q;key=k;args=` in a path, with `&` between them in a query; `dste` leads to an exchange.
struct BindingName {
  std::string source, destination, key, arguments_hash;
  bool to_exchange = false;

  static BindingName of(std::string_view text, char between) {
    BindingName name;
    for (const std::string_view part : split(text, between)) {
      const std::string_view key = part.substr(0, part.find('='));
      std::string value(part.substr(std::min(key.size() + 1, part.size())));
      if (between == '&') std::replace(value.begin(), value.end(), '+', ' ');
      value = percent_decoded(value).value_or("");
      name.to_exchange |= key == "dste";
      if (key == "src") name.source = value;
      if (key == "dstq" || key == "dste") name.destination = value;
      if (key == "key") name.key = value;
      if (key == "args") name.arguments_hash = value;
    }
    return name;
  }
};

std::string hash_of(std::string_view arguments) {
  return arguments.empty() ? "" : fmt::format("{:x}", std::hash<std::string_view>{}(arguments));
}

/// The arguments of each binding that has these ends and this key. Nothing: there are too many to look through.
std::optional<std::vector<std::string_view>> find_bindings(const amqp::Vhost& topology, const BindingName& name) {
  std::vector<std::string_view> found;
  std::optional<amqp::Destination> destination;
  if (const auto queue = topology.find_queue(name.destination); queue && !name.to_exchange) destination = *queue;
  if (const auto exchange = topology.find_exchange(name.destination); exchange && name.to_exchange)
    destination = *exchange;
  const auto source = topology.find_exchange(name.source);
  std::uint32_t seen = 0;
  const auto is_few = [&] { return seen <= kMostBindingsSeen && found.size() <= kMostBindingsListed; };
  if (source && destination)
    topology.each_binding_to(*destination, [&](const amqp::Binding& binding) {
      if (binding.source == *source && binding.key == name.key) found.push_back(binding.arguments);
      return ++seen, is_few();
    });
  return is_few() ? std::optional(found) : std::nullopt;
}

}  // namespace

struct Connection::Call {
  LinkNumber reply_link = 0;
  std::string message_id;  ///< encoded
  std::string method, path;
  std::string encoded_body;

  Value body() const { return encoded_body.empty() ? Value() : Value::of(encoded_body); }
};

/// RabbitMQ's clients pair links by their name. Of Azure's, some reply to a link's name and some to its target.
Link* Connection::find_reply_link(const Link& requests, std::string_view reply_to) {
  if (Link* paired = find_named(true, requests.name)) return paired;
  const auto found = reply_links_.find(reply_to);
  return found == reply_links_.end() ? find_named(true, reply_to) : find(found->second);
}

void Connection::take_request(Link& link, const Arrival& arrival, const Message& request) {
  Link* replies = find_reply_link(link, request.property(Property::reply_to).text());
  if (!replies || replies->kind != link.kind)
    return reject(link, arrival, {condition::precondition_failed, "no link is attached for the reply"});
  if (replies->out.replies.size() >= kMostWaitingReplies)
    return reject(link, arrival, {condition::resource_limit_exceeded, "replies have no credit"});
  const Value body = request.body_value();
  if (body.encoded().size() > kMostRequestBytes || !body.is_well_formed())
    return reject(link, arrival, {condition::decode_error, "a request's body is malformed, or larger than 64 KiB"});
  answer(link, arrival, {Descriptor::accepted});
  const auto call = std::make_shared<const Call>(
      Call{replies->number, std::string(request.property(Property::message_id).encoded()),
           std::string(request.property(Property::subject).text()), std::string(request.property(Property::to).text()),
           std::string(body.encoded())});
  // Counts of messages are to include those that came before.
  if (link.kind == Link::Kind::management) return after_publishes([this, call] { manage(call); });
  tag_bytes_ = 16;  // these clients take a delivery's tag for a UUID
  if (request.application_properties.find("operation").text() != "put-token")
    return refuse(*call, 400, "not put-token");
  renew_token(call, body.bytes());
}

void Connection::manage(const CallRef& call) {
  const std::string_view target = call->path, path = target.substr(0, target.find('?'));
  const std::vector<std::string_view> parts = split(path, '/');
  // As "PUT /queues/*".
  std::string route = call->method + " ";
  for (std::size_t i = 1; i < parts.size(); ++i) route.append("/").append(i == 2 ? "*" : parts[i]);
  const std::string name = parts.size() > 2 ? percent_decoded(parts[2]).value_or("") : "";
  const auto who = access_.connection(id());
  const auto with_count = [this, call](const amqp::QueueDropped& dropped) {
    if (dropped.refusal) return refuse(*call, *dropped.refusal);
    reply(*call, 200, [&](Writer& to) {
      const auto map = to.open_map();
      to.string("message_count").ulong(dropped.messages).close(map);
    });
  };
  if (route == "POST /bindings") return bind(call);
  if (route == "GET /bindings") return list_bindings(call, target.substr(std::min(path.size() + 1, target.size())));
  if (route == "DELETE /bindings/*") return unbind(call, parts[2]);
  if (parts.size() > 2 && (name.empty() || name.size() > amqp::max_short_string_bytes))
    return refuse(*call, 400, "a name must be 1 to 255 bytes, percent-encoded");
  if (route == "GET /queues/*" || route == "PUT /queues/*") return declare_queue(call, name, call->method == "GET");
  if (route == "DELETE /queues/*")
    return define<amqp::QueueDropped>(amqp::DropQueue{vhost_->name(), name, false, false, who}, with_count);
  if (route == "DELETE /queues/*/messages")
    return define<amqp::QueueDropped>(amqp::EmptyQueue{vhost_->name(), name, who}, with_count);
  if (route == "PUT /exchanges/*") return declare_exchange(call, name);
  if (route == "DELETE /exchanges/*")
    return define<amqp::Defined>(amqp::DropExchange{vhost_->name(), name}, reply_when_done(call));
  if (route == "PUT /auth/*" && name == "tokens") return renew_token(call, call->body().bytes());
  refuse(*call, 404, "there is no such request");
}

void Connection::declare_queue(const CallRef& call, const std::string& name, bool passive) {
  const Value body = call->body();
  amqp::DefineQueue request = queue_request(name);
  request.passive = passive;
  request.exclusive = flag_in(body, "exclusive", false);
  request.durable = flag_in(body, "durable", true);
  request.auto_delete = flag_in(body, "auto_delete", false);
  request.arguments = arguments_in(body);
  const int status = vhost_->find_queue(name) ? 200 : 201;
  define<amqp::QueueDefined>(request, [this, call, request, status](const amqp::QueueDefined& declared) {
    const amqp::QueuePlace* place = vhost_->find_queue(declared.name);
    if (declared.refusal || !place) return refuse(*call, declared.refusal.value_or(vhost_->no_queue(request.name)));
    const auto kept = amqp::QueueDefinition::decode(declared.definition);
    const std::string node = node_name();
    reply(*call, status, [&](Writer& to) {
      const auto map = to.open_map();
      to.string("name").text_or_binary(declared.name).string("vhost").string(vhost_->name());
      to.string("type").string(name_of(place->type)).string("durable").boolean(place->durable);
      to.string("auto_delete").boolean(place->auto_delete);
      to.string("exclusive").boolean(place->exclusive_to != amqp::ConnectionNumber::none);
      write_table(to.string("arguments"), kept ? kept->table() : amqp::Table(request.arguments.view()));
      to.string("message_count").ulong(declared.messages);
      to.string("consumer_count").uint(static_cast<std::uint32_t>(declared.consumers));
      const std::string_view replicas[] = {node};
      to.string("leader").string(node).string("replicas").strings(replicas).close(map);
    });
  });
}

void Connection::declare_exchange(const CallRef& call, const std::string& name) {
  const Value body = call->body(), type = body.find("type");
  define<amqp::Defined>(amqp::DefineExchange{vhost_->name(), name, std::string(type.is_text() ? type.text() : "direct"),
                                             flag_in(body, "durable", true), flag_in(body, "auto_delete", false),
                                             flag_in(body, "internal", false), arguments_in(body)},
                        reply_when_done(call));
}

// -- bindings ---------------------------------------------------------------------------------------------------------

void Connection::bind(const CallRef& call) {
  const Value body = call->body();
  const auto text = [&body](std::string_view name) { return std::string(body.find(name).text()); };
  const bool to_exchange = body.find("destination_queue").is_null();
  amqp::DefineBinding request{vhost_->name(),          to_exchange,
                              text("source"),          text(to_exchange ? "destination_exchange" : "destination_queue"),
                              text("binding_key"),     arguments_in(body),
                              access_.connection(id())};
  if (std::max({request.source.size(), request.destination.size(), request.key.size()}) > amqp::max_short_string_bytes)
    return refuse(*call, 400, "a name or a key must be at most 255 bytes");
  define<amqp::Defined>(std::move(request), reply_when_done(call));
}

void Connection::unbind(const CallRef& call, std::string_view which) {
  const BindingName name = BindingName::of(which, ';');
  amqp::DropBinding request{vhost_->name(),          name.to_exchange, name.source, name.destination, name.key, {},
                            access_.connection(id())};
  if (!name.arguments_hash.empty()) {
    const auto found = find_bindings(vhost_->topology(), name);
    if (!found) return refuse(*call, 503, "there are too many bindings to look through");
    for (const std::string_view arguments : *found)
      if (hash_of(arguments) == name.arguments_hash) request.arguments = Bytes::copy(arguments);
    if (request.arguments.empty()) return reply(*call, 204);
  }
  define<amqp::Defined>(std::move(request), reply_when_done(call));
}

void Connection::list_bindings(const CallRef& call, std::string_view query) {
  const BindingName name = BindingName::of(query, '&');
  // They are looked up in order to be removed, and shown to who may do that.
  if (!access_.define(amqp::DropBinding{vhost_->name(), name.to_exchange, name.source, name.destination, name.key}))
    return refuse(*call, access_.refusal());
  const auto found = find_bindings(vhost_->topology(), name);
  if (!found) return refuse(*call, 503, "there are too many bindings to look through");
  reply(*call, 200, [&](Writer& to) {
    const auto list = to.open_list();
    for (const std::string_view arguments : *found) {
      const auto map = to.open_map();
      to.string("source").text_or_binary(name.source).string("binding_key").text_or_binary(name.key);
      to.string(name.to_exchange ? "destination_exchange" : "destination_queue").text_or_binary(name.destination);
      write_table(to.string("arguments"), amqp::Table(arguments));
      to.string("location")
          .string(fmt::format("/bindings/src={};dst{}={};key={};args={}", percent_encoded(name.source),
                              name.to_exchange ? 'e' : 'q', percent_encoded(name.destination),
                              percent_encoded(name.key), hash_of(arguments)));
      to.close(map);
    }
    to.close(list);
  });
}

// -- tokens -----------------------------------------------------------------------------------------------------------

/// For a connection that came in with a token, a newer one of the same user. Where nobody is asked, any is as good.
void Connection::renew_token(const CallRef& call, std::string_view token) {
  if (access_.is_unlimited()) return reply(*call, 204);
  if (access_.principal().expires_ms == 0)
    return refuse(*call, 401, "this connection did not authenticate with a token");
  ++waits_;
  access_.log_in(this, {security::Claim::By::token, {}, std::string(token.substr(0, security::kLoginFrameBytes))},
                 [this, call](Login login) {
                   go_on([&] {
                     --waits_;
                     login == Login::accepted ? reply(*call, 204) : refuse(*call, 401, "the token was refused");
                     rights_changed();
                   });
                 });
}

// -- replies ----------------------------------------------------------------------------------------------------------

std::function<void(const amqp::Defined&)> Connection::reply_when_done(const CallRef& call) {
  return [this, call](const amqp::Defined& defined) {
    defined.refusal ? refuse(*call, *defined.refusal) : reply(*call, 204);
  };
}

void Connection::refuse(const Call& call, const amqp::TopologyError& refusal) {
  using enum amqp::ReplyCode;
  const auto code = refusal.code;
  const bool differs = code == precondition_failed && refusal.text.starts_with("inequivalent");
  refuse(call,
         differs                  ? 409
         : code == not_found      ? 404
         : code == access_refused ? 403
         : code == internal_error ? 503
                                  : 400,
         refusal.text);
}

void Connection::refuse(const Call& call, int status, std::string_view why) {
  reply(call, status, [why](Writer& to) { to.text_or_binary(why); });
}

void Connection::reply(const Call& call, int status, const std::function<void(Writer&)>& body) {
  Link* link = find(call.reply_link);
  if (!link || link->kind == Link::Kind::nothing) return;
  ByteWriter message;
  Writer to(message);
  const auto properties = to.open_list(Descriptor::properties);
  to.null(3).string(std::to_string(status)).null().encoded(call.message_id).close(properties);
  const auto map = to.descriptor(Descriptor::application_properties).open_map();
  if (link->kind == Link::Kind::tokens)
    to.string("status-code").fixed(0x71, static_cast<std::uint64_t>(status == 204 ? 202 : status), 4);
  else
    to.string("http:response").string("1.1");
  to.close(map).descriptor(Descriptor::value);
  body ? body(to) : void(to.null());
  link->out.replies.push_back(message.finish());
  touch(*link);
}

}  // namespace braid::amqp10
