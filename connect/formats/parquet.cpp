// Braid, Apache-2.0.
#include "connect/formats/parquet.hpp"

#include "connect/iceberg/parquet.hpp"

namespace braid::connect::formats {
namespace {

using iceberg::Annotation, iceberg::Field, iceberg::Kind;

Field root_of(const std::vector<Column>& columns) {
  // By Column::Type.
  constexpr std::pair<Kind, Annotation> kStored[] = {{Kind::string, {}},
                                                     {Kind::boolean, {}},
                                                     {Kind::int64, {}},
                                                     {Kind::float64, {}},
                                                     {Kind::timestamptz, Annotation::milliseconds},
                                                     {Kind::string, Annotation::json},
                                                     {Kind::timestamptz, {}},
                                                     {Kind::timestamptz, Annotation::nanoseconds},
                                                     {Kind::date, {}},
                                                     {Kind::time, {}},
                                                     {Kind::binary, {}},
                                                     {Kind::decimal, {}}};
  Field root;
  for (const Column& each : columns) {
    const auto [kind, annotation] = kStored[static_cast<std::size_t>(each.type)];
    root.children.emplace_back(Field{each.name, kind, each.precision, each.scale}).annotation = annotation;
  }
  return root;
}

void append_cell(std::string& values, const Field& leaf, const Json& cell) {
  if (leaf.kind == Kind::boolean)
    values.push_back(static_cast<char>(*cell.get<bool>()));
  else if (leaf.kind == Kind::binary)
    iceberg::append_sized(values, values::bytes_of(cell).value_or(""));
  else if (leaf.kind == Kind::string)
    iceberg::append_sized(values, *cell.get<std::string>());
  else if (leaf.kind == Kind::decimal)
    iceberg::append_decimal(values, leaf, values::number_of(cell).value_or(Decimal()));
  else if (leaf.kind == Kind::float64)
    iceberg::append_plain(values, *cell.get<double>());
  else if (leaf.kind == Kind::date)
    iceberg::append_plain(values, static_cast<std::int32_t>(*cell.get<std::int64_t>()));
  else
    iceberg::append_plain(values, *cell.get<std::int64_t>());
}

}  // namespace

ParquetRows::ParquetRows(RowConverter converter)
    : converter_(std::move(converter)), schema_(root_of(converter_.columns()), 0) {
  group_.conform_to(schema_);
}

void ParquetRows::add(const Json::Object& row) {
  const std::vector<Json> cells = converter_.cells_of(row);
  for (std::size_t i = 0; i < cells.size(); ++i) {
    iceberg::ColumnData& column = group_.columns[i];
    const bool is_null = cells[i].get<std::nullptr_t>() != nullptr;
    column.repetitions.push_back(0);
    column.definitions.push_back(is_null ? 0 : 1);
    if (!is_null) append_cell(column.values, *schema_.leaves()[i], cells[i]);
  }
  ++group_.rows;
}

Bytes ParquetRows::finish(Compression codec) const {
  iceberg::DataFileWriter writer(schema_, {codec, false});
  writer.add(group_);
  return writer.finish();
}

}  // namespace braid::connect::formats
