// Braid, Apache-2.0.
//
// Qpid Proton for C++: sends within its credit, and receives ten at a time by draining, through a selector. Each
// message is released once before it is accepted. Then it connects again by itself behind kill -9.
#include <arpa/inet.h>
#include <unistd.h>

#include <iostream>
#include <proton/connection.hpp>
#include <proton/connection_options.hpp>
#include <proton/container.hpp>
#include <proton/delivery.hpp>
#include <proton/message.hpp>
#include <proton/messaging_handler.hpp>
#include <proton/receiver_options.hpp>
#include <proton/reconnect_options.hpp>
#include <proton/source_options.hpp>
#include <proton/tracker.hpp>
#include <proton/types.hpp>
#include <set>
#include <utility>
#include <vector>

namespace {

constexpr int kMessages = 1000;

class Client : public proton::messaging_handler {
 public:
  explicit Client(std::string address) : address_(std::move(address)) {}
  bool has_passed() const { return released_ == taken_ && taken_.size() == kMessages / 2 && *taken_.begin() == 1; }

 private:
  void on_container_start(proton::container& container) override { container.open_sender(address_ + "/proton-cpp"); }
  void on_sendable(proton::sender& sender) override {
    for (; sent_ < kMessages && sender.credit() > 0; ++sent_) {
      proton::message message(sent_);
      message.durable(true);
      message.properties().put("odd", sent_ % 2 == 1);
      sender.send(message);
    }
  }
  void on_tracker_accept(proton::tracker& tracker) override {
    if (++accepted_ < kMessages) return;
    proton::value selector;
    proton::codec::encoder encoder(selector);
    encoder << proton::codec::start::described() << proton::symbol("apache.org:selector-filter:string") << "odd"
            << proton::codec::finish();
    proton::source::filter_map filters;
    filters.put(proton::symbol("selector"), selector);
    tracker.connection().open_receiver("proton-cpp",
                                       proton::receiver_options().credit_window(0).auto_accept(false).source(
                                           proton::source_options().filters(filters)));
  }
  void on_receiver_open(proton::receiver& receiver) override { on_receiver_drain_finish(receiver); }
  void on_receiver_drain_finish(proton::receiver& receiver) override {
    if (taken_.size() >= kMessages / 2 || ++rounds_ > kMessages) return receiver.connection().close();
    receiver.add_credit(10);
    receiver.drain();
  }
  void on_message(proton::delivery& delivery, proton::message& message) override {
    const int number = proton::get<int>(message.body());
    (message.first_acquirer() ? released_ : taken_).insert(number);
    message.first_acquirer() ? delivery.release() : delivery.accept();
  }

  const std::string address_;
  int sent_ = 0, accepted_ = 0, rounds_ = 0;
  std::set<int> released_, taken_;
};

/// The broker is ready again when this returns.
void crash_broker() {
  const sockaddr_in address{AF_INET, htons(std::atoi(std::getenv("BRAID_CONTROL"))), {htonl(INADDR_LOOPBACK)}};
  const int control = ::socket(AF_INET, SOCK_STREAM, 0);
  char answer = 0;
  if (::connect(control, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
      ::write(control, "crash\n", 6) != 6 || ::read(control, &answer, 1) != 1 || answer != 'o')
    throw std::runtime_error("the broker is not back");
  ::close(control);
}

/// Leaves a message unsettled, and has the broker killed.
class Survivor : public proton::messaging_handler {
 public:
  explicit Survivor(std::string address) : address_(std::move(address)) {}
  bool has_passed() const { return came_ == std::vector<std::string>{"before", "before", "behind"}; }

 private:
  void on_container_start(proton::container& container) override {
    container.connect(address_, proton::connection_options(*this).reconnect({}));
  }
  void on_connection_open(proton::connection& connection) override {
    if (connection.reconnected()) return;
    sender_ = connection.open_sender("proton-cpp-kept");
    send("before");
  }
  void on_tracker_accept(proton::tracker& tracker) override {
    if (std::exchange(is_receiving_, true)) return;
    tracker.connection().open_receiver("proton-cpp-kept", proton::receiver_options().auto_accept(false));
  }
  void on_message(proton::delivery& delivery, proton::message& message) override {
    came_.push_back(proton::get<std::string>(message.body()));
    if (came_.size() == 1) return crash_broker();
    delivery.accept();
    came_.size() == 2 ? send("behind") : delivery.connection().close();
  }
  void send(const std::string& text) {
    proton::message message(text);
    message.durable(true);
    sender_.send(message);
  }

  const std::string address_;
  proton::sender sender_;
  bool is_receiving_ = false;
  std::vector<std::string> came_;
};

template <class Handler>
bool passes(const char* name, const char* address) {
  Handler handler(address);
  proton::container(handler).run();
  std::cout << name << (handler.has_passed() ? " passed\n" : " failed\n");
  return handler.has_passed();
}

}  // namespace

int main(int, char** arguments) {
  return passes<Client>("messages", arguments[1]) && passes<Survivor>("recovery", arguments[1]) ? 0 : 1;
}
