// Braid, Apache-2.0.
#include "e2e/support/broker.hpp"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <regex>
#include <sstream>
#include <stdexcept>

#include "e2e/support/command.hpp"

namespace braid::e2e {

Broker::Broker(std::vector<std::string> settings, BrokerLimits limits)
    : settings_(std::move(settings)),
      limits_(limits),
      directory_(temporary_directory()),
      mqtt_(ports_[0]),
      kafka_(ports_[1]),
      amqp_(ports_[2]),
      http_(ports_[3]) {
  if (limits_.volume_bytes != 0) volume_ = std::make_unique<SmallVolume>(directory_ + "/data", limits_.volume_bytes);
  const auto names_node = [](const std::string& setting) { return setting.starts_with("node.id="); };
  if (!std::getenv("BRAID_CLUSTER") || std::ranges::any_of(settings_, names_node)) {
    start();
    return;
  }
  cluster_ports_ = std::make_unique<Ports>();
  settings_.push_back("cluster.seeds=127.0.0.1:" + std::to_string((*cluster_ports_)[0]));
  const auto settings_of = [this, shared = settings_](int node) {
    std::vector<std::string> own = shared;
    own.push_back("node.id=" + std::to_string(node));
    own.push_back("listeners.cluster.port=" + std::to_string((*cluster_ports_)[node - 1]));
    if (node > 1) own.emplace_back("node.roles=broker");
    return own;
  };
  settings_ = settings_of(1);
  start();
  for (const int node : {2, 3}) others_.push_back(std::make_unique<Broker>(settings_of(node)));
}

Broker::~Broker() {
  if (running()) kill();
}

std::string Broker::log() const {
  std::ifstream file(directory_ + "/log");
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

bool Broker::logs(const std::string& text, int timeout_ms) const {
  return eventually([&] { return log().find(text) != std::string::npos; }, timeout_ms);
}

void Broker::start() {
  std::vector<std::string> arguments = {BRAID_BINARY, "serve"};
  const auto set = [&](const std::string& setting) {
    arguments.push_back("--set");
    arguments.push_back(setting);
  };
  set("storage.path=" + directory_ + "/data");
  set("listeners.mqtt.port=" + std::to_string(mqtt_));
  set("listeners.kafka.port=" + std::to_string(kafka_));
  set("listeners.amqp.port=" + std::to_string(amqp_));
  set("listeners.http.port=" + std::to_string(http_));
  // Kafka waits three seconds for more members before a group's first rebalance; tests do not.
  set("kafka.group_initial_rebalance_delay=0ms");
  for (const auto& setting : settings_) set(setting);

  const std::size_t logged = log().size();
  pid_ = ::fork();
  if (pid_ < 0) throw std::runtime_error("fork failed");
  if (pid_ == 0) {
    const int fd = ::open((directory_ + "/log").c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600);
    ::dup2(fd, 1);
    ::dup2(fd, 2);
    if (const rlimit limit{limits_.file_bytes, limits_.file_bytes}; limits_.file_bytes != 0)
      ::setrlimit(RLIMIT_FSIZE, &limit);
    std::vector<char*> argv;
    for (auto& argument : arguments) argv.push_back(argument.data());
    argv.push_back(nullptr);
    ::execv(argv[0], argv.data());
    ::_exit(127);
  }
  for (const auto& other : others_) other->start();
  const bool ready =
      eventually([&] { return log().find("; ready", logged) != std::string::npos || !running(); }, 60000);
  if (!ready || !running()) throw std::runtime_error("the broker did not start:\n" + log());
  read_ports();
}

std::uint16_t Broker::port_of(const std::string& listener) const {
  const std::string text = log();
  const std::regex line(" " + listener + " on 127\\.0\\.0\\.1:(\\d+)");
  std::uint16_t last = 0;
  for (std::sregex_iterator at(text.begin(), text.end(), line), end; at != end; ++at)
    last = static_cast<std::uint16_t>(std::stoi((*at)[1]));
  return last;
}

void Broker::read_ports() {
  mqtt_ = port_of("mqtt");
  kafka_ = port_of("kafka");
  amqp_ = port_of("amqp");
  http_ = port_of("http");
}

void Broker::change(const std::string& setting) {
  const std::string key = setting.substr(0, setting.find('=') + 1);
  std::erase_if(settings_, [&](const std::string& each) { return each.starts_with(key); });
  settings_.push_back(setting);
  for (const auto& other : others_) other->change(setting);
}

bool Broker::running() const {
  return pid_ > 0 && ::waitpid(pid_, nullptr, WNOHANG) == 0;
}

int Broker::stop() {
  for (const auto& other : others_) other->stop();
  ::kill(pid_, SIGTERM);
  int status = 0;
  if (!eventually([&] { return ::waitpid(pid_, &status, WNOHANG) == pid_; }, 60000)) {
    kill();
    throw std::runtime_error("the broker did not stop:\n" + log());
  }
  pid_ = -1;
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

void Broker::kill() {
  for (const auto& other : others_)
    if (other->running()) other->kill();
  ::kill(pid_, SIGKILL);
  int status = 0;
  ::waitpid(pid_, &status, 0);
  pid_ = -1;
}

void Broker::create_topic(const std::string& name, int partitions, const std::vector<std::string>& config) {
  std::string command = std::string(BRAID_BINARY) + " topic create " + name + " --partitions " +
                        std::to_string(partitions) + " --broker 127.0.0.1:" + std::to_string(http_);
  for (const auto& entry : config) command += " --config " + entry;
  const auto result = run(command);
  if (result.exit_code != 0) throw std::runtime_error(command + ": " + result.out + result.err);
}

}  // namespace braid::e2e
