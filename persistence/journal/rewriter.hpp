// Braid, Apache-2.0.
//
// One quiet log keeps a whole file, whatever else was in it. So what lives in files that are mostly dead moves on to
// the open file, and they can go.
//
//   the sparsest file -> its footer -> where live batches lie, in order -> read some, move them -> ... -> the next file
//
// Each byte that is moved is paid for by one that is dead, and there are so many of them a call (Journal::reclaim), so
// that neither the disk nor the loop is busy with it for long.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "persistence/journal/footer.hpp"
#include "persistence/journal/mover.hpp"
#include "persistence/journal/store.hpp"

namespace braid::journal {

class Rewriter {
 public:
  Rewriter(Store& store, Mover& mover) : store_(store), mover_(mover) {}

  /// Goes on where it was, for so many bytes.
  void run(std::uint64_t bytes);
  bool is_emptying(std::uint32_t file) const { return id_ == file; }

 private:
  /// A live batch, or the part of one partition in a shared one.
  struct Live {
    std::uint32_t position, length;  ///< of the entry, header included
    SharedTarget target;
  };
  struct Extent {
    std::uint32_t begin, end;
    std::size_t first, behind;  ///< numbers in its bucket
  };

  void next_file();
  void read_trailer();
  void read_footer(const FooterTrailer&);
  /// Finds live batches, some entries of the directory each turn.
  void collect();
  void collect(const DirectoryEntry&);
  void next_batches();
  void read(const Extent&);
  void move(const Extent&, const Bytes&);
  /// Something was moved, or could not be.
  void one_less();
  /// It cannot be emptied.
  void keep_file();
  /// The disk has refused a read, which may pass.
  void put_off_file();
  void end_file();
  /// Nothing more until `run` is called again.
  void give_up();
  FileInfo& file() { return *store_.files.find(id_); }

  Store& store_;
  Mover& mover_;
  std::uint64_t allowance_ = 0;
  bool busy_ = false;
  std::uint32_t id_ = 0;  ///< the file that is emptied; 0: none
  std::optional<FooterTrailer> trailer_;
  Bytes footer_;
  std::optional<DirectoryReader> directory_;
  /// By place in the file, each sorted when it is its turn: there may be hundreds of thousands.
  std::array<std::vector<Live>, 256> buckets_;
  std::size_t bucket_ = 0, next_ = 0;
  std::size_t open_ = 0;  ///< reads and moves under way, and one for who starts them
  bool failed_ = false;
  std::set<std::uint32_t> put_off_;  ///< files that stay for now
  std::uint32_t calls_since_put_off_ = 0;
};

}  // namespace braid::journal
