// Braid, Apache-2.0.
//
// Bytes as what clients send about streams: a note in a record, the head of a request, a JSON body, and an MCP message.
#include <cstdlib>

#include "actors/admin/mcp/protocol.hpp"
#include "actors/admin/streams/bodies.hpp"
#include "actors/admin/streams/request.hpp"
#include "actors/core/record_headers.hpp"
#include "actors/streams/index.hpp"
#include "model/batch_builder.hpp"
#include "security/text.hpp"

using namespace braid;
using namespace braid::streams;

namespace {

void require(bool holds) {
  if (!holds) std::abort();
}

/// Each line is the note of one record.
void apply_notes(std::string_view text) {
  BatchBuilder batch;
  while (!text.empty()) {
    const std::string_view line = security::take_until(text, '\n');
    const std::string written = Note::parse(line).text();
    require(Note::parse(written).text() == written);
    const HeaderView note{header::stream, line};
    batch.add(Timestamp(0), line.size() % 2 == 0 ? "a" : "b", line.substr(0, line.size() % 3), {&note, 1});
  }
  if (batch.empty()) return;
  Index index({1, 2});
  auto walker = BatchWalker::open(batch.finish(), 0);
  for (RecordView record; walker->next(record);) index.apply(record, 1000, true);
  for (const char* const key : {"a", "b"})
    if (const auto* const stream = index.find(key)) require(Position::parse(stream->info().tail.text()).has_value());
  index.set_log_start(INT64_MAX);
  index.sweep(0, 1000);
  require(index.size() == 0 && index.memory_bytes() == 0);
}

/// The first line is the path and the query, and the others are the values of the fields.
void parse_request(std::string_view text) {
  const std::string_view target = security::take_until(text, '\n');
  http::RequestHead head;
  for (const char* const name : {"content-type", "stream-forked-from", "stream-fork-offset", "stream-fork-sub-offset",
                                 "stream-ttl", "stream-expires-at", "producer-id", "producer-epoch", "producer-seq"})
    if (const std::string_view value = security::take_until(text, '\n'); !value.empty())
      head.fields.emplace_back(name, value);
  if (const auto name = parse_name(std::string(kPathPrefix).append(target))) require(is_valid_key(name->key));
  if (const auto read = parse_read_options(head, target)) require(read->from || !read->is_from_start);
  if (const auto create = parse_create_options(head, {"topic", "key"})) require(create->config.ttl_s.value_or(0) >= 0);
  if (const auto append = parse_append_options(head, true)) require(is_valid_text(append->config.content_type));
}

void split_and_join(std::string_view body) {
  const auto messages = split_messages(body, Format::json);
  if (!messages) return;
  for (const std::string_view each : *messages) require(is_valid_json(each));
  const std::string joined = join_messages(*messages, Format::json);
  require(*split_messages(joined, Format::json) == *messages);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  apply_notes(text.substr(0, 2000));
  parse_request(text);
  split_and_join(text);
  const auto messages = mcp::read_messages({}, text);
  for (const Json& message : messages ? messages->all : Json::Array()) {
    const auto step = mcp::take_message({}, message, {}, security::Rights::unlimited());
    if (const auto* const call = std::get_if<mcp::ToolCall>(&step))
      require(find_route(call->route.method, call->route.path).route);
  }
  return 0;
}
