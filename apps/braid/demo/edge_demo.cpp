// Braid, Apache-2.0.
//
// `braid demo --edge`: this process is the cloud, and a child process is the edge. A sensor publishes at the edge all
// the time, while the line between the two is cut and restored again and again.
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <stdexcept>
#include <thread>

#include "apps/braid/commands.hpp"
#include "apps/braid/demo/line.hpp"
#include "apps/braid/protocols/kafka_client.hpp"
#include "clients/mqtt_client.hpp"
#include "model/own_command.hpp"

namespace braid::cli {
namespace {

constexpr auto kReadingEvery = std::chrono::milliseconds(50);
constexpr int kReadingsOfSecond = 20, kConnectedSeconds = 4, kCutSeconds = 5;

/// A temporary broker whose ports follow those of the cloud. It ends with this object, or with this process.
class EdgeProcess {
 public:
  /// No other thread may exist yet.
  explicit EdgeProcess(const Settings& cloud) {
    std::vector<std::string> words = own_command();
    words.insert(words.end(), {"dev", "--set", "log.level=error"});
    for (const auto& [name, port] : {std::pair{"mqtt", cloud.mqtt.port},
                                     {"kafka", cloud.kafka.port},
                                     {"amqp", cloud.amqp.port},
                                     {"http", cloud.http.port}}) {
      const auto next = port <= 0 ? 0 : port + kPortDistance;
      words.insert(words.end(), {"--set", std::string("listeners.") + name + ".port=" + std::to_string(next)});
    }
    place.broker = "127.0.0.1:" + std::to_string(cloud.http.port + kPortDistance);
    std::vector<char*> arguments;
    arguments.reserve(words.size() + 1);
    for (std::string& each : words) arguments.push_back(each.data());
    arguments.push_back(nullptr);
    pid_ = ::fork();
    if (pid_ < 0) fail("cannot start the edge's process");
    if (pid_ != 0) return;
    // A terminal's Ctrl-C must not reach it besides the signal from here, because a second signal skips its clean-up.
    ::setsid();
    ::prctl(PR_SET_PDEATHSIG, SIGTERM);
    ::execv("/proc/self/exe", arguments.data());
    ::_exit(exit_code::error);
  }

  ~EdgeProcess() {
    ::kill(pid_, SIGTERM);
    ::waitpid(pid_, nullptr, 0);
  }
  EdgeProcess(const EdgeProcess&) = delete;
  EdgeProcess& operator=(const EdgeProcess&) = delete;

  /// Another broker may have the port, and must get nothing of the demo.
  bool is_ready(AdminClient& admin) const try {
    siginfo_t ended{};
    ::waitid(P_PID, static_cast<id_t>(pid_), &ended, WEXITED | WNOHANG | WNOWAIT);
    if (ended.si_pid != 0)
      throw std::runtime_error("the edge has not started; its ports are those of the cloud plus 100");
    const Json answer = admin.ask("GET", "/api/v1/node/settings");
    const auto has_own_data = [this](const Json& each) {
      return each.text("setting") == "storage.path" && has_open(each.text("value"));
    };
    return admin.exchange("GET", "/readyz").status == 200 &&
           std::ranges::any_of(answer.items("settings"), has_own_data);
  } catch (const Failure&) {
    return false;
  }

  Place place;

 private:
  static constexpr int kPortDistance = 100;

  /// Returns whether the process has a file open in the directory that the text names.
  bool has_open(const std::string& text) const {
    std::error_code error;
    for (const auto& each : std::filesystem::directory_iterator("/proc/" + std::to_string(pid_) + "/fd", error))
      for (auto path = std::filesystem::read_symlink(each, error); path.has_relative_path(); path = path.parent_path())
        if (path.filename().string().starts_with("braid-dev-") &&
            text.find(path.filename().string()) != std::string::npos)
          return true;
    return false;
  }

  pid_t pid_ = -1;
};

class EdgeStory {
 public:
  EdgeStory(Call& call, const Place& edge, AdminClient& edge_admin, const HostPort& cloud)
      : call_(call),
        edge_(edge_admin),
        line_(cloud),
        sensor_(find_endpoint(edge, edge_admin, "mqtt"), {"sensor-0412"}),
        analyst_(find_endpoint(call, "kafka")) {
    call.ask("POST", "/api/v1/topics", Json::Object{{"name", "sensors"}});
    edge_.ask("POST", "/api/v1/links",
              Json::Object{{"name", "cloud"},
                           {"to", "http://127.0.0.1:" + std::to_string(line_.port())},
                           {"site", "plant"},
                           {"push", Json::Array{"sensors"}},
                           {"pull", Json::Array{"commands"}}});
    analyst_.open_topic("sensors", false);
    next_offsets_ = analyst_.offsets_at(KafkaClient::earliest);
    call.out << "\nA sensor publishes over MQTT at the edge, and an analyst reads over Kafka in the cloud. Try:\n\n"
             << "  http://" << edge.broker << "/#/links\n  http://" << call.place().broker << "/#/links\n"
             << "  braid link list --broker " << edge.broker << "\n  braid link sites\n\n"
             << "Ctrl-C ends it, and nothing is kept.\n"
             << std::endl;
  }

  void play(const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      for (int seconds = 0; seconds < kConnectedSeconds && !stop.stop_requested();) {
        pass_second(stop);
        if (is_link_connected_) ++seconds;
      }
      line_.set_cut(true);
      if (!stop.stop_requested()) call_.out << "The line is cut. The edge keeps working." << std::endl;
      for (int seconds = 0; seconds < kCutSeconds && !stop.stop_requested(); ++seconds) pass_second(stop);
      line_.set_cut(false);
      if (!stop.stop_requested()) call_.out << "The line is back." << std::endl;
      const std::int64_t backlog_end = published_;
      while (received_ < backlog_end && !stop.stop_requested()) pass_second(stop);
      if (!stop.stop_requested())
        call_.out << "The cloud has caught up, with " << out_of_turn_ << " readings missing, repeated or out of order."
                  << std::endl;
    }
  }

 private:
  void pass_second(const std::stop_token& stop) {
    for (int left = kReadingsOfSecond; left > 0; --left, std::this_thread::sleep_for(kReadingEvery)) {
      if (stop.stop_requested()) return;
      check_sent(sensor_.publish({{"sensors/oven/temperature", {}, reading(published_++)}}, 1, false));
    }
    analyst_.fetch(next_offsets_, 0, [this](const Record& record) {
      if (record.value != reading(received_++)) ++out_of_turn_;
      return true;
    });
    const Json link = edge_.ask("GET", "/api/v1/links/cloud");
    is_link_connected_ = link.text("state") == "connected";
    call_.out << "  edge: " << published_ << " readings   cloud: " << received_ << "   link: " << link.text("state")
              << std::endl;
  }

  static std::string reading(std::int64_t number) {
    return R"({"number":)" + std::to_string(number) + R"(,"celsius":)" + std::to_string(180 + number * 7 % 23) + "}";
  }

  Call& call_;
  AdminClient& edge_;
  DemoLine line_;
  clients::MqttClient sensor_;
  KafkaClient analyst_;
  KafkaClient::Offsets next_offsets_;
  std::int64_t published_ = 0, received_ = 0, out_of_turn_ = 0;
  bool is_link_connected_ = false;
};

}  // namespace

void edge_demo(Call& call, const Settings& named) {
  const EdgeProcess edge(named);
  std::jthread story;
  run_passing_broker(call, named, [&](const Settings& settings) {
    story = std::jthread([&call, &edge, settings](const std::stop_token& stop) {
      std::string failure;
      try {
        AdminClient admin(edge.place);
        while (!stop.stop_requested() && !(is_own_broker_ready(call, settings) && edge.is_ready(admin)))
          std::this_thread::sleep_for(kReadingEvery);
        if (stop.stop_requested()) return;
        return EdgeStory(call, edge.place, admin, call.place().address()).play(stop);
      } catch (const Failure& thrown) {
        failure = thrown.text;
      } catch (const std::runtime_error& thrown) {
        failure = thrown.what();
      }
      // The end of the cloud also ends the story with a failure.
      for (int left = 5 * kReadingsOfSecond; left > 0 && !stop.stop_requested(); --left)
        std::this_thread::sleep_for(kReadingEvery);
      if (!stop.stop_requested()) call.err << "the demo has stopped: " << failure << std::endl;
    });
  });
}

}  // namespace braid::cli
