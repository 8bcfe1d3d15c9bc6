// Braid, Apache-2.0.
//
// Hadoop's WebHDFS. The name node sends who reads or writes on to a data node. A file is seen while it is written, so
// it gets its name when it is whole.
//
// The tries of the tier share an unfinished name, by which `remove` finds what they leave. A late one may so get a
// short file named, which the tier sees when it reads the end back, but never replaces one. Connectors do replace, and
// may not read: each of their tries has a name of its own.
#include "config/config_list.hpp"
#include "config/json.hpp"
#include "objects/credentials.hpp"
#include "objects/files.hpp"
#include "objects/http.hpp"

namespace braid::objects {
namespace {

/// Keys have three parts.
constexpr int kDeepestFolder = 3;

/// What the name node says under that name. A proxy's page may have the same status.
StoreResult<Json> said_as(std::string_view name, const StoreResult<HttpAnswer>& answer) {
  if (const auto whole = done(answer); !whole) return Unexpected{whole.error()};
  const Json said = parse_json(answer->body.view()).value_or({});
  if (!said.find(name)) return Unexpected{StoreError{"its answer has no " + std::string(name)}};
  return *said.find(name);
}

class WebHdfsStore final : public CommitStore {
 public:
  WebHdfsStore(const StoreSetting& setting, Patience patience, const StoreExtras& extras)
      : setting_(setting),
        patience_(patience),
        extras_(extras),
        name_nodes_(split_config_list(setting.url)),
        credentials_(setting, patience, extras) {
    for (std::string& url : name_nodes_) url.erase(url.find_last_not_of('/') + 1);
  }

  Outcome<StoreError> put(const std::string& key, std::span<const Bytes> parts) override {
    if (!extras_.replaces) return put_through(key + std::string(kUnfinished), key, parts);
    const std::string own = key.substr(0, key.rfind('/') + 1) + new_hidden_name();
    const auto outcome = put_through(own, key, parts);
    if (!outcome) static_cast<void>(remove_file(own));
    return outcome;
  }

  StoreResult<bool> put_new(const std::string& key, std::span<const Bytes> parts) override {
    const std::string own = key.substr(0, key.rfind('/') + 1) + new_hidden_name();
    if (const auto written = write_file_at(own, parts); !written) {
      static_cast<void>(remove_file(own));
      return Unexpected{written.error()};
    }
    const auto is_named = said_as("boolean", send({"PUT", rename_url(own, key)}));
    if (is_named && *is_named == Json(true)) return true;
    static_cast<void>(remove_file(own));
    if (!is_named) return Unexpected{is_named.error()};
    return false;
  }

  StoreResult<Bytes> read(const std::string& key) override {
    auto answer = send({"GET", url_of(key, "OPEN")});
    if (answer && !answer->location.empty()) answer = send({"GET", answer->location});
    if (const auto whole = done(answer); !whole) return Unexpected{whole.error()};
    return answer->body;
  }

  StoreResult<Bytes> get(const std::string& key, std::uint64_t position, std::size_t length) override {
    const std::string open = "OPEN&offset=" + std::to_string(position) + "&length=" + std::to_string(length);
    auto answer = send({"GET", url_of(key, open), {}, {}, length});
    if (answer && !answer->location.empty()) answer = send({"GET", answer->location, {}, {}, length});
    return exactly(std::move(answer), length, 200);
  }

  Outcome<StoreError> remove(const std::string& key) override {
    for (const std::string& path : {key + std::string(kUnfinished), key})
      if (const auto removed = remove_file(path); !removed) return removed;
    // Refused while it has anything.
    static_cast<void>(send({"DELETE", url_of(key.substr(0, key.rfind('/')), "DELETE&recursive=false")}));
    return ok;
  }

  StoreResult<std::vector<ListedObject>> list(const std::string& folder) override {
    std::vector<ListedObject> found;
    if (const auto listed = list_into(found, folder, 0); !listed) return Unexpected{listed.error()};
    return found;
  }

 private:
  Outcome<StoreError> write_file_at(const std::string& path, std::span<const Bytes> parts) {
    const auto where = send({"PUT", url_of(path, "CREATE&overwrite=true")});
    if (!where) return Unexpected{where.error()};
    if (where->location.empty()) return Unexpected{where->refusal()};
    return done(send({"PUT", where->location, {"Content-Type: application/octet-stream"}, parts}));
  }

  std::string rename_url(const std::string& from, const std::string& to) const {
    return url_of(from, "RENAME&destination=/" + percent_encoded(setting_.prefix + to, "/"));
  }

  Outcome<StoreError> put_through(const std::string& unfinished, const std::string& key, std::span<const Bytes> parts) {
    if (const auto written = write_file_at(unfinished, parts); !written) return written;
    const std::string rename = rename_url(unfinished, key);
    const auto answer = send({"PUT", rename + (extras_.replaces ? "&renameoptions=OVERWRITE" : "")});
    if (extras_.replaces && answer && answer->body.empty()) return done(answer);
    const auto is_named = said_as("boolean", answer);
    if (!is_named) return Unexpected{is_named.error()};
    if (*is_named == Json(true)) return ok;
    // An earlier try may have got through.
    const auto there = said_as("FileStatus", send({"GET", url_of(key, "GETFILESTATUS")}));
    if (!there) return Unexpected{there.error()};
    return remove_file(unfinished);
  }

  /// It says no of what is not there.
  Outcome<StoreError> remove_file(const std::string& path) {
    const auto said = said_as("boolean", send({"DELETE", url_of(path, "DELETE")}));
    if (!said) return Unexpected{said.error()};
    return ok;
  }

  Outcome<StoreError> list_into(std::vector<ListedObject>& found, const std::string& folder, int depth) {
    const auto answer = send({"GET", url_of(folder, "LISTSTATUS")});
    if (answer && answer->status == 404 && answer->body.view().find("FileNotFound") != std::string_view::npos)
      return ok;
    const auto files = said_as("FileStatuses", answer);
    if (!files) return Unexpected{files.error()};
    for (const Json& file : files->items("FileStatus")) {
      const std::string key = folder + file.text("pathSuffix");
      const std::int64_t* bytes = file.find("length") ? file.find("length")->get<std::int64_t>() : nullptr;
      if (!bytes || *bytes < 0) return Unexpected{StoreError{"its list is malformed"}};
      if (file.text("type") == "FILE") found.push_back({key, static_cast<std::uint64_t>(*bytes)});
      if (file.text("type") != "DIRECTORY" || depth == kDeepestFolder) continue;
      if (const auto listed = list_into(found, key + "/", depth + 1); !listed) return listed;
    }
    return ok;
  }

  /// Returns a path, which `send` completes for a name node.
  std::string url_of(const std::string& key, const std::string& operation) const {
    return "/webhdfs/v1/" + setting_.prefix + percent_encoded(key, "/") + "?op=" + operation;
  }
  StoreResult<HttpAnswer> send(HttpRequest request) {
    if (request.url.starts_with('/')) return send_to_name_node(std::move(request));
    if (!may_follow(name_nodes_[active_], request.url))
      return Unexpected{StoreError{"it redirects to an address with another protocol"}};
    return send_http(extras_.tls, patience_, request);
  }

  /// Goes on to the next name node if one is a standby or does not answer.
  StoreResult<HttpAnswer> send_to_name_node(HttpRequest request) {
    const auto login = credentials_.get();
    if (!login) return Unexpected{login.error()};
    const std::string path = request.url + (login->user.empty() ? "" : "&user.name=" + percent_encoded(login->user)) +
                             (login->secret.empty() ? "" : "&delegation=" + percent_encoded(login->secret));
    // A rename without an answer may have worked, and would then look like a conflict when it is repeated.
    const bool may_repeat = path.find("?op=RENAME") == std::string::npos;
    for (std::size_t tries = 1, node = active_;; ++tries) {
      request.url = name_nodes_[node] + path;
      auto answer = send_http(extras_.tls, patience_, request);
      const bool is_standby =
          answer && answer->status >= 400 && answer->body.view().find("StandbyException") != std::string_view::npos;
      if (answer && !is_standby) return answer;
      active_ = node = (node + 1) % name_nodes_.size();
      if (tries == name_nodes_.size() || (!is_standby && !may_repeat)) return answer;
    }
  }

  const StoreSetting setting_;
  const Patience patience_;
  const StoreExtras extras_;
  std::vector<std::string> name_nodes_;
  std::atomic<std::size_t> active_ = 0;
  Credentials credentials_;
};

}  // namespace

std::unique_ptr<CommitStore> open_webhdfs(const StoreSetting& setting, Patience patience, const StoreExtras& extras) {
  return std::make_unique<WebHdfsStore>(setting, patience, extras);
}

}  // namespace braid::objects
