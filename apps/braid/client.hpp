// Braid, Apache-2.0.
//
// Asks a running broker over its admin port. The library that speaks HTTP stays in one source file. No answer, or a
// refusal, is a Failure.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "apps/braid/exit_codes.hpp"
#include "config/address.hpp"
#include "config/json.hpp"

namespace httplib {
class ClientImpl;
}

namespace braid::cli {

/// A broker, and as whom it is asked.
struct Place {
  std::string broker = "127.0.0.1:8080";  ///< its admin port: "host:port" or "https://host:port"
  std::string ca = {};                    ///< empty: the system's authorities
  std::string certificate = {}, key = {};
  std::string user = {};
  std::string password = {}, token = {};  ///< These come from the environment, and no context stores them.
  int answer_timeout_s = 60;              ///< Deleting or listing very many takes the broker a while.

  bool is_encrypted() const { return broker.starts_with("https://"); }
  HostPort address() const;
};

class AdminClient {
 public:
  explicit AdminClient(const Place& place);
  ~AdminClient();

  struct Answer {
    int status = 0;
    std::string body;
    std::string tag = {};  ///< its ETag
  };
  /// As a `tag`, it makes the answer 412 if anything is there.
  static constexpr const char* kNothingThere = "none";
  /// Whatever its status. `path` begins with '/'; `body` is sent when `method` is POST, PUT or PATCH. With a `tag` the
  /// answer is 412 when what is there has another by now.
  Answer exchange(const std::string& method, const std::string& path, const Json& body = {},
                  const std::string& tag = {});
  /// Sends one request with a body of this media type, and returns the answer whatever its status.
  Answer send(const std::string& method, const std::string& path, const Json& body, const std::string& content_type);
  /// The body of a 2xx answer.
  std::string fetch(const std::string& path);
  Json ask(const std::string& method, const std::string& path, const Json& body = {});
  /// The items of all pages of a list, which are in the member `list`.
  Json::Array ask_all(const std::string& path, std::string_view list);
  /// Server-sent events, for as long as `take` says true.
  void follow(const std::string& path, const std::function<bool(std::string_view event, const Json& data)>& take);

  /// It is called when an answer lacks the parts of some nodes, with their ids.
  std::function<void(const std::string&)> on_unanswered;

 private:
  void note_unanswered(const std::string& nodes);
  [[noreturn]] void fail_without_answer(int library_error) const;

  std::string address_, unanswered_;
  bool is_encrypted_;
  std::unique_ptr<httplib::ClientImpl> http_;
};

/// With what the broker says about a request that it has refused.
[[noreturn]] void fail_refused(const AdminClient::Answer& answer);

/// A name as part of a path: everything but letters, digits, '.', '_' and '-' in percent form.
std::string escape_path(const std::string& name);
/// An empty value is left out.
std::string with_query(const std::string& path, std::string_view name, const std::string& value);

}  // namespace braid::cli
