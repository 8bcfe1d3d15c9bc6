// Braid, Apache-2.0.
//
// One connection after the other, from the clients' machine to the nodes.
#pragma once

#include "actors/simulation/stage.hpp"
#include "model/receive_buffer.hpp"

namespace braid::simulation {

/// It lives until the world has stopped.
class Dialler : StreamHandler {
 public:
  virtual ~Dialler() = default;

 protected:
  explicit Dialler(Stage& stage) : stage_(stage) {}

  /// 0: any node. Ends with `on_hung_up`, at the latest when the node has said nothing for `patience_ms`.
  void dial(std::int32_t node, std::uint16_t port, std::int64_t patience_ms);
  /// For a connection that has been idle: the node has until the end of its patience from now on.
  void expect_answer() { heard_ms_ = stage_.loop.now_ms(); }
  void write(Bytes bytes);
  void write(std::vector<Bytes> chunks);
  void hang_up(const std::string& why);
  /// Like `hang_up`, when the node has ended the connection or has fallen silent.
  void lose_connection(const std::string& why);
  /// During `on_hung_up`: the call comes from `lose_connection`.
  bool was_lost() const { return was_lost_; }
  bool is_connected() const { return stream_ != nullptr; }
  std::int32_t dialled() const { return dialled_; }

  virtual void on_connected() = 0;
  /// Takes one frame, if a whole one is there.
  virtual bool take_frame(ReceiveBuffer& received) = 0;
  /// Each second, while it is connected.
  virtual void keep_alive() {}
  virtual void on_hung_up(const std::string& why, bool was_connected) = 0;

  Stage& stage_;
  bool is_at_edge_ = false;  ///< Which cluster "any node" is of.

 private:
  void on_read(ReceiveBuffer& received) override;
  void on_drained() override {}
  void on_closed(CloseReason reason) override { lose_connection(reason.text()); }
  void watch_silence();

  std::unique_ptr<Stream> stream_;
  std::int32_t dialled_ = 0;
  int failed_dials_ = 0;  ///< This counts those to `dialled_` since the last one that worked.
  std::int64_t heard_ms_ = 0, patience_ms_ = 0;
  TimerId watch_{};
  bool was_lost_ = false;
};

}  // namespace braid::simulation
