// Braid, Apache-2.0.
//
// Appends messages to an Iceberg table. A transaction gathers rows by partition, and commits them as one snapshot,
// together with their new columns and their positions.
#include "connect/iceberg/table_sink.hpp"

#include <algorithm>
#include <cassert>

#include "connect/database/values.hpp"
#include "connect/driver/refusal_run.hpp"
#include "connect/iceberg/maintenance.hpp"
#include "connect/iceberg/message_row.hpp"
#include "connect/iceberg/position.hpp"
#include "connect/iceberg/row_buffer.hpp"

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
      : task_(task), table_(task), shredder_(values::Conversion(task.options), inference_, !adds_fields_) {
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
        add_rows(rows, item);
        position.add_row(item.offset);
      } catch (const Refused& refusal) {
        rejections.push_back({i, refusal.what()});
        if (run.add(i)) throw CutShort(i + 1, std::move(rejections));
      }
      if (buffer_.bytes() >= kRowGroupBytes) store_buffered_rows();
      // The positions are right after each message, so a transaction can be committed in parts.
      if (stored_files_.size() >= kMostFilesInCommit) commit_rows();
    }
    return rejections;
  }

  void probe() override {
    const std::vector<std::string> wanted = database::parts_of(task_.options.text("from.topics"));
    for (const std::string& each : table_.written_topics())
      if (!wanted.empty() && std::ranges::count(wanted, each) == 0)
        task_.warn("the table exists already, with rows of the topic " + each);
  }

  void commit() override {
    prepare();
    commit_rows();
    positions_.clear();
  }

  void maintain() override {
    table_.renew_access();
    compactor_.expire_rows();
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
    for (const auto& [place, position] : positions_)
      if (std::string text = position.text(); text != table_.position(place)) commit.positions[place] = std::move(text);
    const bool has_rows = !commit.added.empty();
    if (has_rows || !commit.positions.empty() || schema_ != table_.schema()) table_.commit(std::move(commit));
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
    inference_.are_whole_numbers_doubles = options.text("whole_numbers") == "double";
    add_declared_ids(schema_->root(), defined.root(), inference_.declared);
    inference_.declared.erase(schema_->root().find(kTimeColumn)->id);
    value_column_ = value_column();
    buffer_.conform_to(*schema_);
    if (!table_.partitioning().is_none() && partition_column().id != table_.partitioning().source_id)
      throw Unavailable("the type of the partition column cannot change");
    return rows_.emplace(options, table_.partitioning().name);
  }

  const Field& partition_column() const { return *schema_->root().find(partition_column_name_); }

  Position& position_for(const Item& item) {
    const std::string place = item.topic + '/' + std::to_string(item.partition);
    if (const auto found = positions_.find(place); found != positions_.end()) return found->second;
    auto position = Position::parse(table_.position(place), task_.topic_id);
    const auto last = Position::parse(table_.last_position(place), task_.topic_id);
    if (!position || !last) throw Unavailable("the table's position in " + place + " is malformed");
    if (position->note_rollback(*last))
      task_.warn("a rollback has removed rows of " + item.topic + "; `braid connect reset` adds them again");
    position->start_batch(task_.batch_start);
    return positions_[place] = std::move(*position);
  }

  values::ValueColumn value_column() const {
    const Field* const column = schema_->root().find(values::kValueColumn);
    if (column && column->kind == Kind::binary) return values::ValueColumn::bytes;
    return !column || column->kind == Kind::string || inference_.declared.contains(column->id)
               ? values::ValueColumn::text
               : values::ValueColumn::other;
  }

  /// Throws Refused, and then adds neither a row nor a column.
  void add_rows(const RowMaker& maker, const Item& item) {
    const std::vector<Row> rows = maker.rows_of(item, value_column_);
    const bool has_new_type = item.row_type && adds_fields_ && !known_row_types_.contains(item.row_type);
    SchemaRef schema = has_new_type ? with_registered_fields(maker.columns_of(*item.row_type)) : schema_;
    for (const Row& row : rows) schema = shred_with_fields(schema, row);
    if (schema != schema_) adopt_schema(schema);
    if (known_row_types_.size() >= kMostKnownRowTypes) known_row_types_.clear();
    if (has_new_type) known_row_types_.insert(item.row_type);

    const Partitioning& partitioning = table_.partitioning();
    for (const Row& row : rows) {
      if (rows.size() > 1) shredder_.shred(*schema_, row);
      shredder_.report(task_.report_ignored_field, task_.report_overflow);
      const auto time_us = partitioning.is_none() ? std::nullopt : shredder_.timestamp_in(partition_column());
      buffer_.add(shredder_, time_us ? Partition(partitioning.partition_of(*time_us)) : Partition());
    }
  }

  /// If they do not all fit the table, the values choose which of them get columns.
  SchemaRef with_registered_fields(const Field& registered) const try {
    Field columns = schema_->root();
    if (!add_registered_fields(columns, registered)) return schema_;
    const auto schema = std::make_shared<Schema>(std::move(columns), schema_->last_id());
    return schema->leaves().size() <= kMostColumns ? schema : schema_;
  } catch (const Refused&) {
    return schema_;
  }

  /// Returns the schema with which the shredder then has the row.
  SchemaRef shred_with_fields(const SchemaRef& schema, const Row& row) {
    std::optional<Refused> refusal;
    try {
      shredder_.shred(*schema, row);
    } catch (const Refused& thrown) {
      refusal = thrown;
    }
    SchemaRef next = shredder_.wants_fields() ? with_inferred_fields(schema, row) : schema;
    if (next == schema && refusal) throw Refused(refusal->what());
    if (next != schema) shredder_.shred(*next, row);
    return next;
  }

  SchemaRef with_inferred_fields(const SchemaRef& schema, const Row& row) {
    Field columns = schema->root();
    std::size_t room = adds_fields_ ? kMostColumns - std::min(schema->leaves().size(), kMostColumns) : 0;
    inference_.add_fields(columns, row.value, room);
    const auto next = std::make_shared<Schema>(std::move(columns), schema->last_id());
    for (const Field* leaf : next->leaves())
      if (leaf->id > schema->last_id() && leaf->former_id != 0 && !can_widen(leaf->former_id)) {
        inference_.fixed.insert(leaf->former_id);
        task_.warn("the column of whole numbers '" + leaf->path + "' cannot become a double");
        return with_inferred_fields(schema, row);
      }
    return next->last_id() == schema->last_id() ? schema : next;
  }

  bool can_widen(std::int32_t field_id) {
    // Only the buffer and the committed files are converted.
    if (!stored_files_.empty()) commit_rows();
    return buffer_.can_widen(field_id) && compactor_.can_widen(field_id);
  }

  void adopt_schema(const SchemaRef& schema) {
    const auto stays = [&](const Field* leaf) { return schema->find_leaf(leaf->id) != nullptr; };
    // Many new columns would take much memory for their nulls. Rows with a widened column must be converted, though.
    if (2 * buffer_.rows() * (schema->leaves().size() - schema_->leaves().size()) > kRowGroupBytes &&
        std::ranges::all_of(schema_->leaves(), stays))
      store_buffered_rows();
    must_rewrite_ = !std::ranges::all_of(table_.schema()->leaves(), stays);
    schema_ = schema;
    value_column_ = value_column();
    buffer_.conform_to(*schema_);
  }

  void store_buffered_rows() {
    table_.renew_access();
    if (std::exchange(must_rewrite_, false)) {
      assert(stored_files_.empty() && "a stored file belongs to the next commit");
      compactor_.widen(schema_);
    }
    buffer_.drain(*schema_, [this](const RowGroup& group, Partition partition) {
      if (task_.is_ending) throw Unavailable("the task is ending");
      DataFileWriter writer(*schema_);
      writer.add(group);
      stored_files_.push_back(table_.store(writer, partition));
    });
  }

  const Task& task_;
  const bool adds_fields_ = task_.options.text("new_fields") == "add";
  const std::string partition_column_name_ = task_.options.text("partition_column");
  Table table_;
  Compactor compactor_{task_, table_};
  Cleaner cleaner_{task_, table_};
  Inference inference_;
  RowShredder shredder_;
  std::optional<RowMaker> rows_;                           ///< It is set once the table is prepared.
  std::set<std::shared_ptr<const Json>> known_row_types_;  ///< `schema_` has all their fields.
  std::int64_t sequence_at_maintenance_ = 0;

  // The open transaction.
  SchemaRef schema_;
  values::ValueColumn value_column_ = values::ValueColumn::text;
  bool must_rewrite_ = false;  ///< `schema_` has replaced a column of the table's files.
  RowBuffer buffer_;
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
  if (options.number("rows.keep") != 0 && options.text("partition") == "none")
    return {{"rows.keep", "requires `partition` to be hour or day"}};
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
