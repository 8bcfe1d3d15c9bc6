// Braid, Apache-2.0.
//
// The vote and the identity that gave it, in a small file of their own: two copies, written and synced one behind the
// other. A crash tears one at most, and when the answer leaves both have it, so either one alone is enough.
#pragma once

#include <cassert>

#include "cluster/storage/whole_file.hpp"
#include "cluster/wire/records.hpp"

namespace braid::cluster {

class VoteFile {
 public:
  static constexpr std::size_t copy_bytes = 16 << 10;

  VoteFile(Disk& disk, std::string directory) : place_{disk, std::move(directory), "catalog.votes"} {}
  const WholeFile& place() const { return place_; }

  /// Nothing if both copies are damaged. The first is never the older.
  static std::optional<VoteRecord> parse(const Bytes& content) {
    if (auto first = decode_vote_record(content)) return first;
    return decode_vote_record(content.slice(copy_bytes));
  }

  /// At each start: with one copy damaged, `save` could tear the only good one.
  Outcome<IoError> rewrite(const VoteRecord& record) {
    const Bytes copy = copy_of(record);
    auto file = place_.replace({copy, Bytes::copy(std::string(copy_bytes - copy.size(), '\0')), copy});
    if (!file) return Unexpected{file.error()};
    file_ = std::move(*file);
    return ok;
  }

  Outcome<IoError> save(const VoteRecord& record) {
    const Bytes copy = copy_of(record);
    if (auto first = write_and_sync(*file_, 0, copy); !first) return first;
    return write_and_sync(*file_, copy_bytes, copy);
  }

 private:
  static Bytes copy_of(const VoteRecord& record) {
    Bytes copy = encode_vote_record(record);
    assert(copy.size() <= copy_bytes && "the limits of identity.hpp fit");
    return copy;
  }

  WholeFile place_;
  std::shared_ptr<File> file_;
};

}  // namespace braid::cluster
