// Braid, Apache-2.0.
//
// Gives a file that is complete and synced its footer, behind the appends' back, and then drops its index from memory.
// Until the footer is on the disk nothing depends on it: a crash in between leaves a file that recovery scans.
//
// The tables may know more than the file: a drop or a replaced suffix that lies in the next one. So the footer is
// written only when everything that the tables knew is on the disk; a footer never says what a crash could still undo.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <utility>

#include "persistence/journal/footer.hpp"
#include "persistence/journal/store.hpp"

namespace braid::journal {

class Sealer {
 public:
  /// `barrier` calls back when everything that was appended so far is on the disk.
  Sealer(Store& store, std::function<void(AppendDone)> barrier) : store_(store), barrier_(std::move(barrier)) {}

  void add(FileInfo& file) { queue_.push_back(file.id); }
  /// Goes on with what waits, what failed before included: with the next full file, or behind the next checkpoint.
  void run();
  /// Calls `then` when no file is being sealed, and seals none until `resume`: the places of batches stay what they
  /// are.
  void pause(std::function<void()> then);
  void resume();
  /// Something moves into the file. Its place is known with its answer, which may be turns behind the sync: until each
  /// is released the file gets no footer.
  void hold(std::uint32_t file) { held_.insert(file); }
  void release(std::uint32_t file);
  bool idle() const { return !busy_ && queue_.empty(); }
  bool is_sealing(std::uint32_t file) const { return busy_ && queue_.front() == file; }

 private:
  /// The file that is being sealed.
  FileInfo& file() { return *store_.files.find(queue_.front()); }
  /// Whatever has taken appends back.
  std::uint64_t failures() const {
    return store_.statistics.failed_writes + store_.statistics.failed_syncs + store_.cuts;
  }
  void build();
  void write();
  void adopt_places();
  void let_go();
  /// After a failure: the others come first, since this file's disk may be at an end. The next try writes another
  /// footer behind the remains of this one.
  void put_off();

  Store& store_;
  std::function<void(AppendDone)> barrier_;
  std::deque<std::uint32_t> queue_;  ///< the first is being sealed when busy
  std::multiset<std::uint32_t> held_;
  bool is_held_up_ = false;
  bool busy_ = false;
  std::uint32_t position_ = 0;  ///< of its footer
  std::uint64_t failures_before_ = 0;
  std::optional<FooterBuilder> builder_;
  Footer footer_;
  std::size_t adopted_ = 0;  ///< as many lists have left memory
  bool paused_ = false;
  std::function<void()> when_paused_;
};

}  // namespace braid::journal
