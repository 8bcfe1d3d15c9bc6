// Braid, Apache-2.0.
#include "actors/extensions/forwarded_sends.hpp"

#include "actors/extensions/agent.hpp"
#include "actors/log/calls/fields.hpp"

namespace braid::calls {

template <>
inline constexpr std::optional<ext::Status::Code> last_value<ext::Status::Code> = ext::Status::Code::unknown;

BRAID_FIELDS(ForwardSends::Send, &S::is_by_name, &S::topic, &S::key, &S::value, &S::headers, &S::retain);
BRAID_CALL_FIELDS(ForwardSends, &S::extension, &S::sends);
BRAID_FIELDS(ext::Status, &S::code, &S::text);
BRAID_CALL_FIELDS(SendsForwarded, &S::statuses);

}  // namespace braid::calls

namespace braid {
namespace {

void send_forwarded(ExtensionAgent& instance, calls::ForwardSends& request,
                    const calls::Responder<calls::ForwardSends>& responder) {
  const auto reply = std::make_shared<calls::SendsForwarded>();
  const auto missing = std::make_shared<std::size_t>(request.sends.size());
  reply->statuses.resize(*missing);
  for (std::size_t i = 0; i < request.sends.size(); ++i) {
    calls::ForwardSends::Send& send = request.sends[i];
    ext::Outgoing message{std::move(send.topic), std::move(send.key), std::move(send.value), {}, send.retain};
    for (std::size_t at = 0; at + 1 < send.headers.size(); at += 2)
      message.headers.emplace_back(std::move(send.headers[at]), std::move(send.headers[at + 1]));
    instance.send_message(send.is_by_name ? ExtensionAgent::Way::by_name : ExtensionAgent::Way::to_topic,
                          std::move(message), [=](const ext::Status& status) {
                            reply->statuses[i] = status;
                            if (--*missing == 0) responder.reply(*reply);
                          });
  }
}

}  // namespace

calls::ForwardSends::Send to_forwarded(ext::Outgoing message, bool is_by_name) {
  calls::ForwardSends::Send send{
      is_by_name, std::move(message.topic), std::move(message.key), std::move(message.value), {}, message.retain};
  for (auto& [name, value] : message.headers)
    send.headers.insert(send.headers.end(), {std::move(name), std::move(value)});
  return send;
}

void serve_forwarded_sends(LogServices& services, std::function<ExtensionAgent*(std::string_view)> find_instance) {
  services.call_handlers[static_cast<std::size_t>(calls::Kind::forward_sends)] =
      [&services, find_instance = std::move(find_instance)](const calls::Caller&, const cluster::CallBody& body,
                                                            calls::Respond respond) {
        auto request = calls::decode<calls::ForwardSends>(body);
        if (!request || request->sends.empty()) return false;
        const calls::Responder<calls::ForwardSends> responder(std::move(respond));
        ExtensionAgent* const instance = services.serves_at_home() ? find_instance(request->extension) : nullptr;
        if (!instance || instance->extension.is_stopped()) return responder.refuse(Errc::not_leader), true;
        instance->enter([&] { send_forwarded(*instance, *request, responder); });
        return true;
      };
}

}  // namespace braid
