// Braid, Apache-2.0.
//
// Avro's schema resolution, asked of all values at once.
#include <algorithm>

#include "schemas/avro/avro.hpp"
#include "schemas/comparison.hpp"

namespace braid::schemas::avro {
namespace {

bool is_promoted(Sort from, Sort to) {
  if (from >= Sort::int32 && to <= Sort::float64) return from < to;
  return (from == Sort::bytes && to == Sort::string) || (from == Sort::string && to == Sort::bytes);
}

bool answers_to(const Type& reader, const Type& writer) {
  return reader.short_name() == writer.short_name() || reader.aliases.contains(writer.name);
}

class Resolution : public Comparison {
 public:
  using Comparison::Comparison;

  void check(const Type& writer, const Type& reader) {
    compare_once(&writer, &reader, [&] {
      if (writer.sort == Sort::choice) {
        for (const Type* branch : writer.parts) check(*branch, reader);
      } else if (reader.sort == Sort::choice) {
        check_branches(writer, reader);
      } else if (writer.sort == reader.sort) {
        check_alike(writer, reader);
      } else if (!is_promoted(writer.sort, reader.sort)) {
        report("TYPE_MISMATCH",
               "the writer's " + in_quotes(writer.name) + " cannot be read as " + in_quotes(reader.name));
      }
    });
  }

 private:
  void check_branches(const Type& writer, const Type& reader) {
    const Type* meant = nullptr;
    for (const Type* branch : reader.parts) {
      work_.spend(1 + branch->name.size() / 64);
      if (branch->is_named() && !answers_to(*branch, writer)) continue;
      if (passes([&] { check(writer, *branch); })) return;
      if (branch->sort == writer.sort) meant = branch;
    }
    report("MISSING_UNION_BRANCH", "no branch of the reader's union reads the writer's " + in_quotes(writer.name));
    if (meant) check(writer, *meant);
  }

  void check_alike(const Type& writer, const Type& reader) {
    if (reader.is_named() && !answers_to(reader, writer))
      report("NAME_MISMATCH", "the reader's " + in_quotes(reader.name) + " has no alias " + in_quotes(writer.name));
    if (reader.size != writer.size)
      report("FIXED_SIZE_MISMATCH",
             "the writer has " + std::to_string(writer.size) + " bytes, the reader " + std::to_string(reader.size));
    work_.spend(3 * writer.symbols.size());
    for (const std::string& symbol : writer.symbols)
      if (!reader.has_default && !reader.symbols.contains(symbol))
        report("MISSING_ENUM_SYMBOLS", "the reader has neither the symbol " + in_quotes(symbol) + " nor a default");
    if (!reader.parts.empty())
      within(reader.sort == Sort::array ? "items" : "values", [&] { check(*writer.parts[0], *reader.parts[0]); });
    for (const Field& field : reader.fields) within(field.name, [&] { check_field(writer, field); });
  }

  void check_field(const Type& writer, const Field& field) {
    work_.spend(3 + 3 * field.aliases.size());
    auto at = writer.field_numbers.find(field.name);
    for (const std::string& alias : field.aliases)
      if (at == writer.field_numbers.end()) at = writer.field_numbers.find(alias);
    if (at != writer.field_numbers.end()) return check(*writer.fields[at->second].type, *field.type);
    if (!field.has_default)
      report("READER_FIELD_MISSING_DEFAULT_VALUE",
             "the writer has no field " + in_quotes(field.name) + ", and the reader no default for it");
  }
};

}  // namespace

Breaks compare(const Type& writer, const Type& reader, Work& work) {
  Resolution resolution(work);
  resolution.check(writer, reader);
  return resolution.take_breaks();
}

}  // namespace braid::schemas::avro
