// Braid, Apache-2.0.
//
// How a batch becomes objects or files: which folder each message goes to, and in which format.
//
// What goes to one folder is named by the first of its offsets. A batch that comes again has the same messages
// (`Driver::repeats_exactly`), so it finds its own content under that name. Another content there is from before a
// reset, a restore or the topic's recreation. It stays, and the new file's name gets a digest of its content.
#pragma once

#include "connect/formats/columns.hpp"
#include "model/compression.hpp"

namespace braid::connect::formats {

class Layout {
 public:
  struct Part {
    std::string folder;  ///< empty, or with '/' at its end
    std::vector<std::size_t> indexes;
  };

  explicit Layout(const Task& task);
  /// Those that it reads, behind `own`.
  static std::vector<Option> options_with(std::vector<Option> own);
  static Complaint check(const Options& options);

  std::vector<Part> parts_of(std::span<const Item> items, std::vector<Rejection>& rejected) const;
  /// Empty when all are rejected. Without `is_first` it is what may be appended to an earlier one.
  Bytes content_of(const Part& part, std::span<const Item> items, bool is_first,
                   std::vector<Rejection>& rejected) const;
  bool can_append() const { return format_ != "parquet"; }
  /// Such as ".jsonl.gz".
  std::string extension() const;
  /// Where each part is a file of its own.
  struct Whole {
    std::string folder, name;
    Bytes content;
    /// For when `name` has another content.
    std::string second_name() const;
  };
  /// The files of a batch, except those whose messages are all rejected. Throws CutShort.
  std::vector<Whole> files_of(std::span<const Item> items, std::vector<Rejection>& rejected) const;

 private:
  Whole whole_of(const Part& part, std::span<const Item> items, std::vector<Rejection>& rejected) const;
  std::string csv_line_of(const std::vector<Json>& cells) const;
  std::string folder_of(const Item& item) const;
  std::string line_of(const Item& item) const;
  Bytes parquet_of(const Part& part, std::span<const Item> items, std::vector<Rejection>& rejected) const;

  const Task& task_;
  const std::string format_;
  const Compression codec_;
  const Pattern path_;
  const Record record_;
  const RowConverter rows_;
  const bool escapes_formulas_, escapes_path_;
};

/// "orders+3+". No folder that a message names has a '+'.
std::string stem_of(const Item& item);
/// With zeros before it, so that names sort as numbers do.
std::string padded(std::int64_t number, std::size_t digits);

}  // namespace braid::connect::formats
