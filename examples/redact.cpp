// Braid, Apache-2.0.
//
// An interceptor: readers without a role get JSON payloads without one of their fields, at whatever depth and by
// whatever protocol. What is stored stays whole.
//
//   braid serve --extension redact.so --set extensions.redact.field=diagnosis --set
//   extensions.redact.role_to_see=doctor
#include <jansson.h>

#include <braid/extension.hpp>
#include <cstdlib>

using namespace braid::ext;

namespace {

constexpr std::size_t kQuickBytes = 16 << 10;

bool remove_everywhere(json_t* json, const std::string& field) {
  bool has_removed = json_is_object(json) && json_object_del(json, field.c_str()) == 0;
  for (void* at = json_object_iter(json); at; at = json_object_iter_next(json, at))
    has_removed |= remove_everywhere(json_object_iter_value(at), field);
  for (std::size_t i = 0; i < json_array_size(json); ++i)
    has_removed |= remove_everywhere(json_array_get(json, i), field);
  return has_removed;
}

/// Most payloads need not be parsed. A name may be spelt with escapes, and JSON may stand behind a schema's number.
bool may_have(std::string_view payload, const std::string& field) {
  const std::size_t first = payload.find_first_not_of(" \t\r\n");
  if (first == payload.npos || (payload[first] != '{' && payload[first] != '['))
    return payload.find('"' + field + '"') != payload.npos;
  return payload.find(field) != payload.npos || payload.find('\\') != payload.npos;
}

/// Nothing: it is fine as it is.
std::optional<std::string> redacted(std::string_view payload, const std::string& field, std::size_t most_bytes) {
  const std::unique_ptr<json_t, decltype(&json_decref)> json(
      payload.size() > most_bytes ? nullptr
                                  : json_loadb(payload.data(), payload.size(), JSON_REJECT_DUPLICATES, nullptr),
      json_decref);
  if (!json) return "null";  // what cannot be read may have it all the same
  if (!remove_everywhere(json.get(), field)) return std::nullopt;
  const std::unique_ptr<char, decltype(&std::free)> text(json_dumps(json.get(), JSON_COMPACT | JSON_REAL_PRECISION(15)),
                                                         std::free);
  return text ? text.get() : "null";
}

}  // namespace

BRAID_EXTENSION(redact, Definition& it) {
  it.describe("Hides a field of JSON payloads from readers without a role");
  const std::string field = it.text("field", "secret", "Its name.");
  const std::string role = it.text("role_to_see", "trusted", "Who has it gets the field.");
  const auto most_bytes = static_cast<std::size_t>(
      it.size_bytes("max_bytes", 1 << 20, 1, 256 << 20, "Larger payloads that may have the field become null."));
  Metric& hidden = it.counter("hidden", "Deliveries that were changed.");
  if (field.empty()) it.mistake("field", "expected a name");

  it.on_each_loop([=, &hidden](Host& host) {
    const auto show = [&hidden](Message& message, std::optional<std::string> instead) {
      if (instead) message.set_value(std::move(*instead)), ++hidden;
      return Verdict::pass;
    };
    host.before_delivery([=, &host](Message& message) {
      const bool is_small = message.value().size() <= kQuickBytes;
      if ((is_small && !may_have(message.value(), field)) || message.client().has_role(role)) return Verdict::pass;
      if (is_small) return show(message, redacted(message.value(), field, most_bytes));
      // Publishers choose the size, and a hook that is slow again and again is stopped.
      const auto later = message.postpone();
      const auto instead = std::make_shared<std::optional<std::string>>();
      host.offload(
          [=, payload = later->message().value(), keeps_it = later] {
            if (may_have(payload, field)) *instead = redacted(payload, field, most_bytes);
          },
          [=] { later->answer(show(later->message(), std::move(*instead))); });
      return Verdict::later;
    });
  });
}
