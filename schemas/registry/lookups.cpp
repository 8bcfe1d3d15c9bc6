// Braid, Apache-2.0.
//
// What the broker itself asks, to check and decode payloads.
#include "schemas/reading.hpp"
#include "schemas/registry/call.hpp"

namespace braid::schemas {

Json find_subject(Call& call) {
  Found subject;
  for (const auto& [number, version] : call.tables.versions(call.request.names.front())) {
    subject.is_deleted.try_emplace(version.id, true).first->second &= version.deleted;
    if (!version.deleted) subject.latest = version.id;
  }
  call.found_for_broker = std::make_shared<Found>(std::move(subject));
  return {};
}

Json find_reader(Call& call) {
  Found schema;
  if (const Entry* entry = call.tables.find(std::stoi(call.request.names.front()))) {
    const Content& content = entry->content;
    if (!(schema.reader = entry->reader.lock()))
      entry->reader = schema.reader =
          compile_reader(content.language, content.text, call.imports_of(content), call.work);
  }
  call.found_for_broker = std::make_shared<Found>(std::move(schema));
  return {};
}

}  // namespace braid::schemas
