// Braid, Apache-2.0.
//
// Appends messages to an Iceberg table. A transaction gathers rows by partition, and commits them as one snapshot,
// together with their new columns and their positions.
#include "connect/iceberg/table_sink.hpp"

#include <algorithm>

#include "connect/driver/refusal_run.hpp"
#include "connect/iceberg/maintenance.hpp"
#include "connect/iceberg/message_row.hpp"
#include "connect/iceberg/position.hpp"
#include "connect/iceberg/row_shredder.hpp"

namespace braid::connect::iceberg {
namespace {

/// After this many commits without a row for it, a past partition counts as finished.
constexpr std::int64_t kQuietCommits = 16;
constexpr std::size_t kMostKnownRowTypes = 100, kMostFilesInCommit = 500;

bool is_timestamp(const Field& field) {
  return field.kind == Kind::timestamp || field.kind == Kind::timestamptz;
}

std::string partition_field_name(const Options& options) {
  const std::string& transform = options.text("partition");
  return transform == "none" ? "" : options.text("partition_column") + '_' + transform;
}

/// The message columns, the declared ones, and the partition column if it is not among them.
Field defined_columns(const Options& options) {
  Field columns = message_columns();
  add_declared_fields(columns, parse_declared_columns(options.text("columns")));
  if (const std::string& name = options.text("partition_column"); !columns.find(name))
    add_declared_fields(columns, {.children = {{name, Kind::timestamptz}}});
  return columns;
}

class TableSink final : public Sink {
 public:
  explicit TableSink(const Task& task)
      : task_(task),
        table_(task),
        shredder_(values::Conversion(task.options),
                  task.options.text("new_fields") == "ignore" ? task.report_ignored_field : nullptr) {
    if (table_.exists()) check_partitioning();
  }

  std::vector<Rejection> write(std::span<const Item> items) override {
    const RowMaker& rows = prepare();
    Position& position = position_for(items.front());
    std::vector<Rejection> rejections;
    RefusalRun run(task_, items.size());
    for (std::size_t i = 0; i < items.size(); ++i) {
      const Item& item = items[i];
      if (!item.value) {
        rejections.push_back({i, "it is a tombstone", true});
        run.skip(i);
        continue;
      }
      if (position.note_record(item.offset, item.time_ms))
        task_.warn(item.topic + " has new records at offsets that the table has rows for; both are kept");
      if (position.has_row(item.offset)) continue;
      try {
        add_row(rows, item);
        position.add_row(item.offset);
      } catch (const Refused& refusal) {
        rejections.push_back({i, refusal.what()});
        if (run.add(i)) throw CutShort(i + 1, std::move(rejections));
      }
      if (buffered_bytes_ >= kRowGroupBytes) store_buffered_rows();
      // The positions are right after each message, so a transaction can be committed in parts.
      if (stored_files_.size() + buffered_.size() >= kMostFilesInCommit) commit_rows();
    }
    return rejections;
  }

  void commit() override {
    prepare();
    commit_rows();
    positions_.clear();
  }

  void maintain() override {
    compactor_.merge(sequence_at_maintenance_);
    sequence_at_maintenance_ = table_.sequence();
    table_.commit({schema_});
    try {
      cleaner_.clean();
    } catch (const std::runtime_error& problem) {
      task_.warn(std::string("unneeded files cannot be deleted: ") + problem.what());
    }
  }

 private:
  void commit_rows() {
    store_buffered_rows();
    Table::Commit commit{schema_, std::exchange(stored_files_, {})};
    for (const auto& [name, position] : positions_)
      if (std::string text = position.text(); text != table_.property(name))
        commit.properties.emplace_back(name, std::move(text));
    const bool has_rows = !commit.added.empty();
    if (has_rows || !commit.properties.empty() || schema_ != table_.schema()) table_.commit(std::move(commit));
    if (has_rows) compactor_.merge(table_.sequence() - kQuietCommits);
  }

  void check_partitioning() const {
    const Partitioning& it = table_.partitioning();
    const Field* column = table_.schema()->root().find(task_.options.text("partition_column"));
    const bool has_column = column && column->id == it.source_id && is_timestamp(*column);
    if (it.transform == task_.options.text("partition") && (it.is_none() || has_column)) return;
    throw Unavailable("`partition` and `partition_column` cannot change, and the table is " +
                      (it.is_none() ? "not partitioned" : "partitioned by " + it.name));
  }

  /// Creates the table and adds the defined columns. Opening the sink must not, because a probe does only that.
  const RowMaker& prepare() {
    if (rows_) return *rows_;
    const Options& options = task_.options;
    const Schema defined(defined_columns(options), 0);
    const std::int32_t source_id = defined.root().find(options.text("partition_column"))->id;
    table_.prepare(defined, {options.text("partition"), 0, source_id, 1000, partition_field_name(options)});
    check_partitioning();
    schema_ = table_.schema();
    Field columns = schema_->root(), wanted = message_columns();
    add_declared_fields(wanted, parse_declared_columns(options.text("columns")));
    if (add_declared_fields(columns, wanted)) schema_ = std::make_shared<Schema>(columns, schema_->last_id());
    inference_ = {options.text("whole_numbers") == "double", schema_->last_id()};
    if (!table_.partitioning().is_none() && partition_column().id != table_.partitioning().source_id)
      throw Unavailable("the type of the partition column cannot change");
    return rows_.emplace(options, table_.partitioning().name);
  }

  const Field& partition_column() const { return *schema_->root().find(partition_column_name_); }

  Position& position_for(const Item& item) {
    const std::string name = std::string(kPositionProperty) + task_.options.text("name") + '/' + item.topic + '/' +
                             std::to_string(item.partition);
    if (const auto found = positions_.find(name); found != positions_.end()) return found->second;
    auto position = Position::parse(table_.property(name), task_.topic_id);
    if (!position) throw Unavailable("the table property " + name + " is malformed");
    position->start_batch(task_.batch_start);
    return positions_[name] = std::move(*position);
  }

  /// Throws Refused, and then changes nothing.
  void add_row(const RowMaker& rows, const Item& item) {
    const Row row = rows.row_of(item);
    SchemaRef schema = schema_;
    const bool has_new_type = item.row_type && adds_fields_ && !known_row_types_.contains(item.row_type);
    if (has_new_type)
      if (Field columns = schema->root(); add_registered_fields(columns, rows.columns_of(*item.row_type)))
        schema = std::make_shared<Schema>(std::move(columns), schema->last_id());
    if (!shredder_.shred(*schema, row, inference_)) {
      Field columns = schema->root();
      inference_.add_fields(columns, row.value);
      schema = std::make_shared<Schema>(std::move(columns), schema->last_id());
      if (!shredder_.shred(*schema, row, inference_)) throw Refused("its fields cannot be given columns");
    }
    if (schema != schema_) adopt_schema(schema);
    if (known_row_types_.size() >= kMostKnownRowTypes) known_row_types_.clear();
    if (has_new_type) known_row_types_.insert(item.row_type);

    const Partitioning& partitioning = table_.partitioning();
    const auto time_us = partitioning.is_none() ? std::nullopt : shredder_.timestamp_in(partition_column());
    RowGroup& group = buffered_[time_us ? Partition(partitioning.partition_of(*time_us)) : Partition()];
    if (group.columns.empty()) {
      group.conform_to(*schema_);
      buffered_bytes_ += group.bytes();
    }
    buffered_bytes_ += shredder_.append_to(group);
  }

  void adopt_schema(const SchemaRef& schema) {
    std::size_t rows = 0;
    for (const auto& [partition, group] : buffered_) {
      if (!group.can_widen_to(*schema))
        throw Refused("it has a fraction where other messages have whole numbers that are too large for a double");
      rows += group.rows;
    }
    // Many new columns would take much memory for their nulls. Rows with a widened column must be converted, though.
    const auto is_unchanged = [&](const Field* leaf) {
      return (*std::ranges::find(schema->leaves(), leaf->id, &Field::id))->kind == leaf->kind;
    };
    if (2 * rows * (schema->leaves().size() - schema_->leaves().size()) > kRowGroupBytes &&
        std::ranges::all_of(schema_->leaves(), is_unchanged))
      store_buffered_rows();
    schema_ = schema;
    buffered_bytes_ = 0;
    for (auto& [partition, group] : buffered_) {
      group.conform_to(*schema_);
      buffered_bytes_ += group.bytes();
    }
  }

  void store_buffered_rows() {
    for (const auto& [partition, group] : std::exchange(buffered_, {})) {
      if (task_.is_ending) throw Unavailable("the task is ending");
      DataFileWriter writer(*schema_);
      writer.add(group);
      stored_files_.push_back(table_.store(writer, partition));
    }
    buffered_bytes_ = 0;
    inference_.last_written_id = schema_->last_id();
  }

  const Task& task_;
  const bool adds_fields_ = task_.options.text("new_fields") == "add";
  const std::string partition_column_name_ = task_.options.text("partition_column");
  Table table_;
  Compactor compactor_{task_, table_};
  Cleaner cleaner_{task_, table_};
  RowShredder shredder_;
  std::optional<RowMaker> rows_;  ///< It is set once the table is prepared.
  Inference inference_;
  std::set<std::shared_ptr<const Json>> known_row_types_;  ///< `schema_` has all their fields.
  std::int64_t sequence_at_maintenance_ = 0;

  // The open transaction.
  SchemaRef schema_;
  std::map<Partition, RowGroup> buffered_;
  std::size_t buffered_bytes_ = 0;
  std::vector<ManifestEntry> stored_files_;
  std::map<std::string, Position> positions_;
};

}  // namespace

std::unique_ptr<Sink> open_table_sink(const Task& task) {
  return std::make_unique<TableSink>(task);
}

Complaint check_columns(const Options& options) {
  const std::string& partition_column = options.text("partition_column");
  const RowMaker rows(options, partition_field_name(options));
  if (partition_column != kTimeColumn && options.text("partition") == "none")
    return {{"partition_column", "requires `partition` to be hour or day"}};
  if (partition_column != kTimeColumn && (partition_column.empty() || rows.is_reserved(partition_column) ||
                                          partition_column.find('.') != std::string::npos))
    return {{"partition_column", "expected _time, or the name of a field at the top of the message"}};
  try {
    for (const Field& each : parse_declared_columns(options.text("columns")).children)
      if (rows.is_reserved(each.name)) return {{"columns", "the name '" + each.name + "' is reserved"}};
    const Schema schema(defined_columns(options), 0);
    if (!is_timestamp(*schema.root().find(partition_column))) return {{"partition_column", "must be a timestamp"}};
  } catch (const std::exception& problem) {
    return {{"columns", problem.what()}};
  }
  return {};
}

}  // namespace braid::connect::iceberg
