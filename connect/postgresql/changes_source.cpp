// Braid, Apache-2.0.
#include "connect/postgresql/changes_source.hpp"

#include <chrono>
#include <cinttypes>
#include <cstdio>
#include <thread>
#include <utility>

#include "connect/database/values.hpp"
#include "connect/postgresql/publication.hpp"
#include "connect/postgresql/table_facts.hpp"
#include "model/byte_io.hpp"

namespace braid::connect::postgresql {
namespace {

constexpr int kWaitMs = 200;  ///< for the first item of a fetch
constexpr std::string_view kInSnapshot = "snapshot";
/// Between two positions that no item has come with. Each is a commit here.
constexpr std::chrono::seconds kIdlePositionsEach{1};

std::uint64_t lsn_of(const std::string& text) {
  std::uint32_t high = 0, low = 0;
  if (std::sscanf(text.c_str(), "%" SCNx32 "/%" SCNx32, &high, &low) != 2)
    throw Unavailable("'" + text + "' is not an LSN");
  return std::uint64_t{high} << 32 | low;
}

std::string lsn_text(std::uint64_t lsn) {
  char text[20];
  std::snprintf(text, sizeof text, "%" PRIX64 "/%" PRIX64, lsn >> 32, lsn & 0xffffffff);
  return text;
}

/// The server begins at a transaction's start, and one may be longer than a fetch: its messages are counted.
struct StreamPosition {
  std::uint64_t lsn = 0;         ///< behind the last transaction that has been fetched whole
  std::uint64_t commit_lsn = 0;  ///< of the one that has been begun
  std::uint64_t changes = 0;     ///< how many of that
  /// Its system identifier. Earlier versions wrote none, and moved the slot beyond a position that they had stored.
  std::string server = {};

  static StreamPosition read(std::string_view text) {
    const std::vector<std::string> parts = database::parts_of(text, ' ');
    return {lsn_of(parts.at(0)), lsn_of(parts.at(1)), std::stoull(parts.at(2)), parts.size() > 3 ? parts[3] : ""};
  }
  std::string text() const {
    return lsn_text(lsn) + " " + lsn_text(commit_lsn) + " " + std::to_string(changes) + " " + server;
  }
};

void prepare_session(Connection& connection) {
  // Without row security a query fails from which a policy would hide rows: a snapshot is whole, or there is none.
  connection.ask(
      {"SET DateStyle = ISO; SET TimeZone = UTC; SET IntervalStyle = iso_8601; SET bytea_output = hex;"
       " SET extra_float_digits = 3; SET row_security = off"});
  // A snapshot that a timeout ends would start again forever. Not every version has all of these settings.
  connection.ask(
      {"SELECT set_config(name, '0', false) FROM pg_settings WHERE name IN ('statement_timeout', 'lock_timeout',"
       " 'idle_in_transaction_session_timeout', 'transaction_timeout')"});
}

ValueEncoding encoding_of(const Options& options) {
  const std::string& decimals = options.text("decimals");
  return options.text("encoding") == "text" ? ValueEncoding::text
         : decimals == "precise"            ? ValueEncoding::debezium_precise
         : decimals == "double"             ? ValueEncoding::debezium_double
                                            : ValueEncoding::debezium_string;
}

class ChangesSource final : public Source {
 public:
  ChangesSource(const Task& task, std::string_view position)
      : task_(task),
        slot_(task.options.text("slot")),
        connection_(task, Connection::For::replication),
        events_(
            task.options.text("database"), task.options.flag("tombstones"),
            [this](auto oid, Relation& relation) {
              TableFacts(reader(), task_, std::to_string(oid)).apply_to(relation);
            },
            [this](const Relation& relation, Tuple& row) { complete_row(relation, row); }) {
    events_.write_as(
        {encoding_of(task.options), task.options.flag("null_as_default"), task.options.text("source_name")});
    prepare_session(connection_);
    if (connection_.ask({"SHOW wal_level"}).at(0).at(0) != "logical")
      throw Unavailable("the server needs wal_level = logical");
    server_ = connection_.ask({"IDENTIFY_SYSTEM"}).at(0).at(0).value();
    slot_lsn_ = find_slot();
    if (position.empty() || position == kInSnapshot) {
      publishing_ = statement_to_publish(connection_, task.options);
      return;
    }
    go_on_from(StreamPosition::read(position));
  }

  Fetched fetch(std::size_t most_items, std::size_t most_bytes) override {
    if (!is_streaming_ && !snapshot_) begin();
    Fetched fetched;
    std::vector<Item>& items = fetched.items;
    const bool is_of_snapshot = snapshot_.has_value();
    for (std::size_t bytes = 0, counted = 0; items.size() < most_items && bytes < most_bytes;) {
      if (!(is_of_snapshot ? read_snapshot(items) : read_stream(items))) break;
      for (; counted < items.size(); ++counted) bytes += items[counted].value ? items[counted].value->size() : 0;
    }
    if (is_of_snapshot && snapshot_->has_ended()) end_snapshot();
    const auto now = std::chrono::steady_clock::now();
    if (is_of_snapshot || !items.empty() || now >= idle_position_due_) {
      fetched.position = snapshot_ ? std::string(kInSnapshot) : position_->text();
      fetched_lsn_ = position_->lsn;
      idle_position_due_ = now + kIdlePositionsEach;
    }
    return fetched;
  }

  void acknowledge() override {
    if (std::exchange(durable_lsn_, fetched_lsn_) < fetched_lsn_ && is_streaming_) report();
  }

 private:
  /// We never move the slot beyond a position that is stored. From one that lies beyond, the server would begin there
  /// without a word.
  void go_on_from(StreamPosition stored) {
    if (!slot_lsn_) throw Unavailable("the slot '" + slot_ + "' is gone, and changes with it: reset the connector");
    if (!stored.server.empty() && (stored.server != server_ || stored.lsn < *slot_lsn_))
      throw Unavailable("the slot '" + slot_ + "' was recreated or moved by someone else, and changes may be " +
                        "missing: reset the connector, to earliest or, to do without them, to the position '" +
                        StreamPosition{.lsn = *slot_lsn_, .server = server_}.text() + "'");
    durable_lsn_ = stored.lsn;
    position_ = {std::max(stored.lsn, *slot_lsn_), stored.commit_lsn, stored.changes, server_};
  }

  Connection& reader() {
    if (!reader_) prepare_session(reader_.emplace(task_, Connection::For::statements));
    return *reader_;
  }

  void complete_row(const Relation& relation, Tuple& row) try {
    if (read_absent_values(reader(), relation, row)) return;
    // The stream can have a transaction a moment before other sessions see it.
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
    read_absent_values(reader(), relation, row);
  } catch (const std::runtime_error& error) {
    // The table or a column has been dropped or changed since, or may not be read. Trying again would not help.
    const std::string_view reason = error.what();
    if (reason.find("(SQLSTATE 42") == reason.npos && reason.find("(SQLSTATE 22") == reason.npos) throw;
    task_.report_gap("a row of " + relation.table + " with a new key lacks its large values: " + error.what());
  }

  std::optional<std::uint64_t> find_slot() {
    const auto rows =
        connection_.ask({"SELECT confirmed_flush_lsn, plugin = 'pgoutput' AND database = current_database()"
                         " FROM pg_replication_slots WHERE slot_name = '" +
                         slot_ + "'"});
    if (rows.empty()) return std::nullopt;
    if (rows[0].at(1) != "t") throw Unavailable("the slot '" + slot_ + "' is not a pgoutput slot in this database");
    if (!rows[0][0]) throw Unavailable("the slot '" + slot_ + "' is still being created");
    return lsn_of(*rows[0][0]);
  }

  void begin() {
    if (publishing_) connection_.ask(*std::exchange(publishing_, std::nullopt));
    if (!position_) {
      const bool has_snapshot = task_.options.flag("snapshot");
      if (has_snapshot) connection_.ask({"BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ"});
      // A new slot comes with the snapshot that it begins at. That of an old one is gone: the tables are read as they
      // are now, and then come all changes since the slot, which lead to the same rows.
      position_ = StreamPosition{.lsn = slot_lsn_ ? *slot_lsn_ : create_slot(has_snapshot), .server = server_};
      if (has_snapshot) return void(snapshot_.emplace(connection_, task_, position_->lsn));
    }
    const std::string publication = database::quoted_name(connection_.dialect, task_.options.text("publication"));
    connection_.begin_stream("START_REPLICATION SLOT \"" + slot_ + "\" LOGICAL " + lsn_text(position_->lsn) +
                             " (proto_version '1', publication_names '" + publication + "')");
    is_streaming_ = true;
  }

  std::uint64_t create_slot(bool has_snapshot) {
    const std::string how = has_snapshot ? "USE_SNAPSHOT" : "NOEXPORT_SNAPSHOT";
    return lsn_of(
        connection_.ask({"CREATE_REPLICATION_SLOT \"" + slot_ + "\" LOGICAL pgoutput " + how}).at(0).at(1).value());
  }

  bool read_snapshot(std::vector<Item>& items) {
    if (snapshot_->has_ended()) return false;
    snapshot_->add_next_row(events_, items);
    return true;
  }

  void end_snapshot() {
    snapshot_.reset();
    connection_.ask({"COMMIT"});
  }

  /// False when the fetch is to end.
  bool read_stream(std::vector<Item>& items) {
    if (!connection_.receive(message_, items.empty() ? kWaitMs : 0)) {
      if (items.empty()) bear_silence();
      return false;
    }
    silent_ms_ = 0;
    ByteReader reader(Bytes::literal(message_));
    const std::uint8_t kind = reader.u8();
    const std::uint64_t lsn = reader.u64();
    reader.skip(8);
    if (kind == 'w' && message_.size() > 25) {
      read_change(std::string_view(message_).substr(25), lsn, items);
      return !task_.is_ending;
    }
    const bool wants_reply = reader.u8();
    if (kind != 'k' || reader.failed())
      throw Unavailable("the server sent a message that is not part of the replication protocol");
    // Up to there the log has nothing for us. Without this an idle table would make the server keep all of it.
    if (!events_.transaction()) position_->lsn = std::max(position_->lsn, lsn);
    if (wants_reply) report();
    return false;
  }

  void read_change(std::string_view message, std::uint64_t lsn, std::vector<Item>& items) {
    const std::size_t before = items.size();
    events_.read(message, items, lsn);
    position_->lsn = std::max(position_->lsn, events_.end_lsn());
    if (!events_.transaction()) changes_seen_ = 0;
    if (items.size() == before) return;
    const std::uint64_t commit_lsn = events_.transaction()->commit_lsn;
    if (++changes_seen_ <= position_->changes && commit_lsn == position_->commit_lsn) return items.resize(before);
    position_->commit_lsn = commit_lsn;
    position_->changes = changes_seen_;
  }

  /// A server that has nothing to say is asked, so that one that cannot say anything is found.
  void bear_silence() {
    const std::int64_t timeout_ms = task_.options.number("timeout");
    const bool was_asked = silent_ms_ >= timeout_ms / 3;
    silent_ms_ += kWaitMs;
    if (was_asked && silent_ms_ >= timeout_ms) throw Unavailable("the server has not answered within the timeout");
    if (!was_asked && silent_ms_ >= timeout_ms / 3) report(true);
  }

  /// A standby's status update. It moves the slot.
  void report(bool wants_reply = false) {
    ByteWriter update;
    update.u8('r');
    for (const std::uint64_t lsn : {position_->lsn, durable_lsn_, durable_lsn_}) update.u64(lsn);
    update.u64(0);  // our clock, which is only shown
    update.u8(wants_reply);
    connection_.send(update.view());
  }

  const Task& task_;
  std::string slot_;  ///< it and the publication are plain names: the driver's check
  Connection connection_;
  std::optional<Connection> reader_;  ///< For queries while the first one streams.
  ChangeEvents events_;
  std::optional<Statement> publishing_;
  std::optional<std::uint64_t> slot_lsn_;
  std::optional<Snapshot> snapshot_;
  std::optional<StreamPosition> position_;
  std::string server_, message_;
  std::chrono::steady_clock::time_point idle_position_due_;
  std::uint64_t fetched_lsn_ = 0, durable_lsn_ = 0, changes_seen_ = 0;
  std::int64_t silent_ms_ = 0;
  bool is_streaming_ = false;
};

}  // namespace

std::unique_ptr<Source> open_changes(const Task& task, std::string_view position) {
  return std::make_unique<ChangesSource>(task, position);
}

}  // namespace braid::connect::postgresql
