// Braid, Apache-2.0.
//
// The catalog's Raft log: a base, which is the whole state as of one entry, and behind it a numbered record for each
// write. Since the base is in the file, one rename founds a log, compacts it, or puts a snapshot in force.
#pragma once

#include "cluster/storage/whole_file.hpp"
#include "cluster/wire/records.hpp"

namespace braid::cluster {

struct LogContent {
  Base base;
  std::vector<raft::Entry> entries{};  ///< from the one after the base on
  std::uint64_t last_record = 0;
};

class LogFile {
 public:
  LogFile(Disk& disk, std::string directory) : place_{disk, std::move(directory), "catalog.log"} {}
  const WholeFile& place() const { return place_; }

  /// As far as it is whole. Whether what follows is a torn tail or damage, the file of votes knows.
  static LogContent parse(const Bytes& content);

  Outcome<IoError> rewrite(const Base& base, const LogRecord& record);
  /// After `rewrite`, and never after a failure.
  Outcome<IoError> append(const LogRecord& record);
  /// By somebody else, while it is open.
  bool is_removed() const { return file_ && !place_.exists().value_or(true); }
  /// Then: from its handle.
  Outcome<IoError> put_back();
  /// Encoded, as it is sent.
  IoResult<Bytes> read_base();

 private:
  WholeFile place_;
  std::shared_ptr<File> file_;
  std::size_t base_bytes_ = 0;
  std::uint64_t end_ = 0;
};

}  // namespace braid::cluster
