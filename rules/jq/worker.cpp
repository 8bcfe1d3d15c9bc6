// Braid, Apache-2.0.
//
// The process that runs libjq. It may begin before other static objects are constructed, so it uses none.
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <memory>
#include <string>

extern "C" {
#include <jq.h>
}
// The library is loaded at run time. An unoptimized build keeps a static function of jv.h that calls this one.
#pragma weak jv_get_kind

#include "model/shared_library.hpp"
#include "rules/jq/jq.hpp"

namespace braid::rules {
namespace {

constexpr rlim_t kMaxBytes = 256 << 20;
constexpr std::size_t kMaxPrograms = 64, kMaxErrorBytes = 300;
/// If the broker dies while a program never ends, nobody else stops the worker.
constexpr unsigned kMaxSeconds = 10;

struct Jq : SharedLibrary {
  Jq() : SharedLibrary({"libjq.so.1"}) {}
  BRAID_SYMBOL(jq_init);
  BRAID_SYMBOL(jq_teardown);
  BRAID_SYMBOL(jq_set_error_cb);
  BRAID_SYMBOL(jq_compile);
  BRAID_SYMBOL(jq_start);
  BRAID_SYMBOL(jq_next);
  BRAID_SYMBOL(jv_parse_sized);
  BRAID_SYMBOL(jv_get_kind);
  BRAID_SYMBOL(jv_invalid_get_msg);
  BRAID_SYMBOL(jv_dump_string);
  BRAID_SYMBOL(jv_string_value);
  BRAID_SYMBOL(jv_free);
};

/// Afterwards the process can get only so much more memory, and can open no file, which `import` would do.
void confine() {
  unsigned long pages = 0;
  if (std::FILE* const file = std::fopen("/proc/self/statm", "re")) {
    if (char line[128]; std::fgets(line, sizeof line, file)) pages = std::strtoul(line, nullptr, 10);
    static_cast<void>(std::fclose(file));
  }
  const rlim_t bytes = pages * static_cast<rlim_t>(::sysconf(_SC_PAGESIZE)) + kMaxBytes;
  const rlimit memory{bytes, bytes}, none{0, 0};
  if (::setrlimit(RLIMIT_NOFILE, &none) != 0 || ::setrlimit(RLIMIT_CORE, &none) != 0) ::_exit(1);
  // This fails only if the limit is lower already.
  ::setrlimit(RLIMIT_AS, &memory);
  ::prctl(PR_SET_NAME, "braid-jq");
  sigset_t no_signals;
  ::sigemptyset(&no_signals);
  ::pthread_sigmask(SIG_SETMASK, &no_signals, nullptr);
}

void receive(void* to, std::size_t size) {
  if (size > 0 && ::recv(STDIN_FILENO, to, size, MSG_WAITALL) != static_cast<ssize_t>(size)) ::_exit(0);
}

void reply(bool is_done, const std::string& text) {
  const JqReplyHeader header{is_done, text.size()};
  const std::string whole = std::string(reinterpret_cast<const char*>(&header), sizeof header) + text;
  if (::send(STDIN_FILENO, whole.data(), whole.size(), MSG_NOSIGNAL) != std::ssize(whole)) ::_exit(0);
}

class Server {
 public:
  explicit Server(const Jq& jq) : jq_(jq) {}

  void serve(const std::string& program, const std::string& input) {
    if (!jq_.is_whole()) return reply(false, "libjq is not installed: Debian's package is libjq1");
    jq_state* const state = compiled(program);
    reply(state != nullptr, error_);
    if (!state) return;
    const jv value = jq_.jv_parse_sized(input.data(), static_cast<int>(input.size()));
    if (jq_.jv_get_kind(value) == JV_KIND_INVALID) {
      jq_.jv_free(value);
      return reply(false, "its input is not JSON");
    }
    std::string results = "[";
    jq_.jq_start(state, value, 0);
    jv result = jq_.jq_next(state);
    for (; jq_.jv_get_kind(result) != JV_KIND_INVALID; result = jq_.jq_next(state))
      results.append(results.size() > 1 ? "," : "").append(take_text(jq_.jv_dump_string(result, 0)));
    const jv message = jq_.jv_invalid_get_msg(result);
    if (jq_.jv_get_kind(message) == JV_KIND_NULL) return reply(true, results + "]");
    reply(false, take_error(message));
  }

 private:
  /// Frees the value, as libjq's own functions do.
  std::string take_text(jv value) const {
    if (jq_.jv_get_kind(value) != JV_KIND_STRING) value = jq_.jv_dump_string(value, 0);
    std::string text = jq_.jv_string_value(value);
    jq_.jv_free(value);
    return text;
  }
  std::string take_error(jv value) const {
    std::string text = take_text(value);
    if (text.starts_with("jq: error: ")) text.erase(0, text.find(": ", 3) + 2);
    return text.substr(0, std::min(text.find('\n'), kMaxErrorBytes));
  }

  jq_state* compiled(const std::string& program) {
    error_.clear();
    if (const auto known = programs_.find(program); known != programs_.end()) return known->second.get();
    std::shared_ptr<jq_state> state(jq_.jq_init(), [this](jq_state* it) { jq_.jq_teardown(&it); });
    jq_.jq_set_error_cb(
        state.get(),
        [](void* self, jv message) {
          Server& it = *static_cast<Server*>(self);
          const std::string text = it.take_error(message);
          if (it.error_.empty()) it.error_ = text;
        },
        this);
    if (jq_.jq_compile(state.get(), program.c_str()) == 0) return nullptr;
    if (programs_.size() == kMaxPrograms) programs_.clear();
    return programs_.emplace(program, std::move(state)).first->second.get();
  }

  const Jq& jq_;
  std::map<std::string, std::shared_ptr<jq_state>> programs_;
  std::string error_;
};

}  // namespace

void serve_jq_requests() {
  const Jq jq;
  confine();
  Server server(jq);
  for (;;) {
    JqRequestHeader header{};
    receive(&header, sizeof header);
    std::string program(header.program_bytes, '\0'), input(header.input_bytes, '\0');
    receive(program.data(), program.size());
    receive(input.data(), input.size());
    ::alarm(kMaxSeconds);
    server.serve(program, input);
    ::alarm(0);
  }
}

}  // namespace braid::rules
