// Braid, Apache-2.0.
//
// Eclipse Paho for C, moved by lines on the standard input: python/mqtt_puppets.py says how.
#include <MQTTClient.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <map>
#include <sstream>
#include <string>

namespace {

/// Of the connection that is being made, if it is to a Unix socket.
std::string socket_path;

struct Puppet {
  std::string name;
  MQTTClient client = nullptr;
};

void say(void* puppet, const std::string& words) {
  std::printf("%s %s\n", static_cast<Puppet*>(puppet)->name.c_str(), words.c_str());
  std::fflush(stdout);
}

void answer(Puppet& puppet, MQTTResponse response) {
  say(&puppet, "answer " + std::to_string(response.reasonCode));
  MQTTResponse_free(response);
}

int arrived(void* puppet, char* topic, int, MQTTClient_message* message) {
  const std::string payload(static_cast<char*>(message->payload), static_cast<std::size_t>(message->payloadlen));
  say(puppet, "message " + std::string(topic) + " " + payload);
  MQTTClient_freeMessage(&message);
  MQTTClient_free(topic);
  return 1;
}

void log_in(Puppet& puppet, const std::string& port, const std::string& client_id, const std::string& user,
            const std::string& password) {
  MQTTClient_createOptions creation = MQTTClient_createOptions_initializer;
  creation.MQTTVersion = MQTTVERSION_5;
  socket_path = port.starts_with('/') ? port : "";
  const std::string url = "tcp://127.0.0.1:" + (socket_path.empty() ? port : "1");
  MQTTClient_createWithOptions(&puppet.client, url.c_str(), client_id.c_str(), MQTTCLIENT_PERSISTENCE_NONE, nullptr,
                               &creation);
  MQTTClient_setCallbacks(puppet.client, &puppet, nullptr, arrived, nullptr);
  MQTTClient_setPublished(puppet.client, &puppet, [](void* self, int, int, MQTTProperties*, MQTTReasonCodes code) {
    say(self, "answer " + std::to_string(code));
  });
  MQTTClient_setDisconnected(puppet.client, &puppet, [](void* self, MQTTProperties*, MQTTReasonCodes code) {
    say(self, "ended " + std::to_string(code));
  });
  MQTTClient_connectOptions options = MQTTClient_connectOptions_initializer5;
  if (!user.empty()) {
    options.username = user.c_str();
    options.password = password.c_str();
  }
  answer(puppet, MQTTClient_connect5(puppet.client, &options, nullptr, nullptr));
}

}  // namespace

/// In the place of the C library's: Paho has `unix://` only from 1.3.14 on, so its socket is exchanged as it dials.
extern "C" int connect(int descriptor, const sockaddr* address, socklen_t size) {
  if (socket_path.empty()) return static_cast<int>(::syscall(SYS_connect, descriptor, address, size));
  sockaddr_un path{AF_UNIX, {}};
  socket_path.copy(path.sun_path, sizeof path.sun_path - 1);
  const int near = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
  ::dup2(near, descriptor);
  ::close(near);
  return static_cast<int>(::syscall(SYS_connect, descriptor, &path, sizeof path));
}

int main() {
  std::map<std::string, Puppet> puppets;
  for (std::string line; std::getline(std::cin, line);) {
    std::string name, verb, first, second, third, fourth;
    std::istringstream(line) >> name >> verb >> first >> second >> third >> fourth;
    Puppet& puppet = puppets.try_emplace(name, Puppet{name}).first->second;
    if (verb == "connect") {
      log_in(puppet, first, second, third, fourth);
    } else if (verb == "subscribe") {
      answer(puppet, MQTTClient_subscribe5(puppet.client, first.c_str(), std::stoi(second), nullptr, nullptr));
    } else if (verb == "publish") {
      MQTTClient_publish5(puppet.client, first.c_str(), static_cast<int>(second.size()), second.data(), 1, third == "1",
                          nullptr, nullptr);
    } else if (verb == "retain") {
      answer(puppet, MQTTClient_publish5(puppet.client, first.c_str(), 1, "x", 0, 1, nullptr, nullptr));
    } else {
      MQTTClient_disconnect5(puppet.client, 0, MQTTREASONCODE_SUCCESS, nullptr);
      say(&puppet, "answer 0");
    }
  }
  std::_Exit(0);  // the library's thread still runs
}
