// Braid, Apache-2.0.
//
// What is behind ext::Thread. Its work may hang for as long as another machine likes, so it is never joined: the thread
// and the loop share a queue, and whichever is last frees it.
#pragma once

#include <braid/extension.hpp>

namespace braid {

class Extension;
class Loop;

/// All of it on `loop`.
class OwnThread final : public ext::Thread {
 public:
  /// `finish` calls a `done` in the instance's context.
  using Finish = std::function<void(const std::function<void()>& done)>;
  OwnThread(Loop& loop, std::shared_ptr<Extension> owner, Finish finish);
  OwnThread(const OwnThread&) = delete;
  virtual ~OwnThread() { close(); }

  void run(std::function<void()> work, std::function<void()> done) override;
  void hold(std::shared_ptr<void> object) override;
  /// From then on the thread does not touch the loop.
  void close();

 private:
  struct Shared;
  const std::shared_ptr<Shared> shared_;
};

/// For a process that is about to end. True when it has had any: one that still works, or only frees what libraries
/// keep for it, must not see static objects destroyed.
bool await_own_threads(std::int64_t most_ms);

}  // namespace braid
