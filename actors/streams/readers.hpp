// Braid, Apache-2.0.
//
// Answers the reads of one partition's streams, and keeps those that wait for a message.
#pragma once

#include <deque>
#include <map>
#include <string>

#include "actors/streams/index.hpp"
#include "actors/streams/page_reader.hpp"
#include "runtime/pinned.hpp"

namespace braid::streams {

class Readers {
 public:
  struct Read {
    ReadStream request;
    calls::Responder<ReadStream> responder;
    std::int64_t wait_until_ms = 0;
  };

  /// `log_touch` asks for a record that extends the time to live of a stream.
  Readers(PinnedBase& actor, LogServices& services, PartitionId partition, Index& index,
          std::function<void(const std::string& key)> log_touch);

  /// Reads wait until `start` is called.
  void add(Read read);
  void start();
  /// Refuses all reads, so that their callers ask again.
  void stop();

  /// The stream has changed. Its readers are answered after the present handler.
  void wake(std::string_view key);
  /// Finds a stream, whose time to live does not run out while somebody waits for it.
  Stream* find_stream(std::string_view key);

  PageReader& pages() { return pages_; }
  std::size_t size() const { return ready_.size() + waiting_.size() + needing_log_.size(); }

 private:
  /// Returns whether a fork with that pin may read the stream.
  bool is_source_of(const Stream& stream, std::int64_t pin) const;
  struct Waiting {
    Read read;
    Timer timeout = {};
  };

  void serve_soon();
  void serve(Read read);
  void touch(Stream& stream);
  void wait(Read read);
  void read_page(Read read, const Stream& stream, StreamRead reply);

  PinnedBase& actor_;
  ExpiryClock& expiry_clock_;
  Index& index_;
  const std::function<void(const std::string&)> log_touch_;
  PageReader pages_;
  std::deque<Read> ready_;
  std::deque<Read> needing_log_;  ///< They wait until fewer pages are being read.
  std::multimap<std::string, Waiting, std::less<>> waiting_;
  bool has_started_ = false, is_serving_soon_ = false;
};

}  // namespace braid::streams
