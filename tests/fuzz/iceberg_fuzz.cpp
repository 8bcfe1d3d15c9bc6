// Braid, Apache-2.0.
//
// What an Iceberg table reads: column definitions, messages, positions, and its own files after they were damaged.
#include <algorithm>
#include <cstdlib>

#include "connect/iceberg/manifest.hpp"
#include "connect/iceberg/message_row.hpp"
#include "connect/iceberg/position.hpp"
#include "connect/iceberg/row_shredder.hpp"

using namespace braid;
using namespace braid::connect;
using namespace braid::connect::iceberg;

namespace {

void require(bool condition) {
  if (!condition) std::abort();
}

/// Overwrites a few bytes of the file, at places that the input chooses.
Bytes damaged(const Bytes& file, std::string_view input) {
  std::string bytes = file.str();
  for (std::size_t i = 0; i + 2 < std::min<std::size_t>(input.size(), 9); i += 3)
    bytes[load_plain<std::uint16_t>(&input[i]) * (input.size() + 1) % bytes.size()] = input[i + 2];
  return Bytes::copy(bytes);
}

template <class Read>
void try_reading(const Read& read) try {
  read();
} catch (const Unreadable&) {
}

void try_manifests(const Bytes& file) {
  try_reading([&] { read_manifest(file); });
  try_reading([&] { read_live_paths(file); });
  try_reading([&] { read_manifest_list(file); });
}

void try_files(const Schema& schema, const RowGroup& group, std::string_view input) {
  DataFileWriter writer(schema);
  writer.add(group);
  const Bytes file = writer.finish();
  read_data_file(file, schema, [&](const RowGroup& back) {
    require(back.rows == group.rows);
    for (std::size_t i = 0; i < group.columns.size(); ++i)
      require(back.columns[i].values == group.columns[i].values &&
              back.columns[i].definitions == group.columns[i].definitions &&
              back.columns[i].repetitions == group.columns[i].repetitions);
  });
  try_reading([&] { read_data_file(damaged(file, input), schema, [](const RowGroup&) {}); });

  const ManifestEntry entry{.path = "file", .partition = 7, .rows = writer.rows(), .metrics = writer.metrics()};
  Manifest summary{"manifest"};
  const Bytes manifest = write_manifest({&entry, 1}, schema.json(0), {"day", 0, 1, 1000, "at_day"}, summary);
  const ManifestEntry back = read_manifest(manifest).at(0);
  require(back.partition == 7 && back.rows == entry.rows && back.metrics.size() == entry.metrics.size());
  try_manifests(damaged(manifest, input));
  try_manifests(damaged(write_manifest_list({&summary, 1}), input));
}

/// The first line declares columns, and each further line is a message.
void try_rows(std::string_view input) {
  const auto lines = formats::parts_of(input, "\n");
  Field columns = message_columns();
  try {
    if (!lines.empty()) add_declared_fields(columns, parse_declared_columns(lines.front()));
  } catch (const std::invalid_argument&) {
  }
  auto schema = std::make_shared<const Schema>(columns, 0);
  const RowMaker maker(Options({}), "");
  const Inference inference;
  RowShredder shredder({}, inference, false);
  RowGroup group;
  group.conform_to(*schema);
  for (const std::string_view line : lines) try {
      const Row row = maker.rows_of({"t", std::string(line), std::string(line)}, values::ValueColumn::text).at(0);
      shredder.shred(*schema, row);
      if (shredder.wants_fields()) {
        columns = schema->root();
        std::size_t room = kMostColumns - std::min(schema->leaves().size(), kMostColumns);
        inference.add_fields(columns, row.value, room);
        schema = std::make_shared<const Schema>(columns, schema->last_id());
        group.conform_to(*schema);
        shredder.shred(*schema, row);
      }
      shredder.append_to(group);
    } catch (const Refused&) {
    }
  require(Schema(parse_stored_type(schema->json(0)), schema->last_id()).json(0) == schema->json(0));
  const std::vector<RowGroup> same = group.split(*schema, std::vector<std::size_t>(group.rows), 1);
  require(same.at(0).bytes() == group.bytes());
  if (group.rows > 0) try_files(*schema, group, input);
}

void try_position(const std::string& text) {
  const auto position = Position::parse("id " + text, "id");
  if (!position) return;
  const auto again = Position::parse(position->text(), "id");
  require(again && again->text() == position->text());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) try {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  try_position(std::string(input));
  try_manifests(Bytes::copy(input));
  if (size < 4096) try_rows(input);
  return 0;
} catch (const Refused&) {
  return 0;
}
