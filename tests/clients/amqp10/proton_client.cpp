// Braid, Apache-2.0.
//
// Qpid Proton for C++: sends within its credit, and receives ten at a time by draining, through a selector. Each
// message is released once before it is accepted.
#include <iostream>
#include <proton/connection.hpp>
#include <proton/container.hpp>
#include <proton/delivery.hpp>
#include <proton/message.hpp>
#include <proton/messaging_handler.hpp>
#include <proton/receiver_options.hpp>
#include <proton/source_options.hpp>
#include <proton/tracker.hpp>
#include <proton/types.hpp>
#include <set>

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

}  // namespace

int main(int, char** arguments) {
  Client client(arguments[1]);
  proton::container(client).run();
  std::cout << (client.has_passed() ? "passed\n" : "failed\n");
  return client.has_passed() ? 0 : 1;
}
