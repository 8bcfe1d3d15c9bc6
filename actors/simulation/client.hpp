// Braid, Apache-2.0.
//
// A client of a scenario, as a careful application would be written: it connects again through any node, and sends
// again what was not answered.
#pragma once

#include "actors/simulation/dialler.hpp"

namespace braid::simulation {

class Client : public Dialler {
 public:
  Client(Stage& stage, const ClientPlan& planned, std::uint16_t port) : Dialler(stage), plan(planned), port_(port) {
    is_at_edge_ = plan.is_at_edge;
  }

  const ClientPlan& plan;

  void begin();
  /// From now on it gets all that is published.
  bool is_ready() const { return plan.publishes || has_subscribed_ || plan.denial != Denial::none; }
  /// The cluster is healed, and the client was served since, or has nothing left to ask.
  bool is_finished() const;
  /// If it can, a reader begins again. So does a producer whose records may all be gone.
  virtual void rewind() {}

 protected:
  /// Sends what waits, if the connection is ready for it.
  virtual void send_waiting() = 0;
  /// The connection is gone.
  virtual void forget_connection() = 0;
  /// Whether the protocol has still to end something that is answered already.
  virtual bool is_busy() const { return false; }
  /// Whether a subscriber has yet to see that its former queues are gone.
  virtual bool has_leftovers() const { return false; }

  struct Outgoing {
    std::int64_t number = 0;
    std::string value;
    bool was_sent = false, is_tombstone = false;
    std::string key{};  ///< only in a compacted topic
  };
  /// The payload.
  std::string note_sent(Outgoing& message, std::int32_t partition = -1, std::int64_t transaction = 0);
  /// Of the message with that number, which leaves `unanswered_`.
  void note_answer(std::int64_t number, Event answer);
  static std::string_view value_in(std::string_view payload) {
    return payload.substr(0, payload.find_last_not_of(' ') + 1);
  }
  /// Of the one with that payload.
  void note_received(Event event, std::string_view payload);
  void note_subscribed() { has_subscribed_ = true; }
  /// A publisher has got a message through.
  void note_served() { was_served_healed_ |= stage_.is_healed; }
  /// Behind the healing: it has to do so once more.
  void publish_again() {
    was_served_healed_ = false;
    made_before_healing_ = made_;
  }
  void record(Event event);
  /// The broker has broken the protocol.
  void hang_up_on_nonsense(const std::string& what);

  std::map<std::int64_t, Outgoing> unanswered_;  ///< by number
  std::int32_t sent_to_node_ = 0;                ///< by the one before: for the next connection
  const std::uint16_t port_;

 private:
  void on_hung_up(const std::string& why, bool was_connected) override;
  void connect();
  void make_messages();
  void draw_key(Outgoing& message);
  void go_away_sometimes();

  std::int64_t made_ = 0, made_before_healing_ = 0;
  bool has_subscribed_ = false, was_served_healed_ = false, is_going_away_ = false;
};

std::unique_ptr<Client> make_mqtt_client(Stage& stage, const ClientPlan& plan, std::uint16_t port);
std::unique_ptr<Client> make_kafka_client(Stage& stage, const ClientPlan& plan, std::uint16_t port);
std::unique_ptr<Client> make_amqp_client(Stage& stage, const ClientPlan& plan, std::uint16_t port);
std::unique_ptr<Client> make_amqp10_client(Stage& stage, const ClientPlan& plan, std::uint16_t port);
std::unique_ptr<Client> make_rocketmq_client(Stage& stage, const ClientPlan& plan, std::uint16_t port);
std::unique_ptr<Client> make_streams_client(Stage& stage, const ClientPlan& plan, std::uint16_t port);

}  // namespace braid::simulation
