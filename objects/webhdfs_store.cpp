// Braid, Apache-2.0.
//
// Hadoop's WebHDFS. The name node sends who reads or writes on to a data node. A file is seen while it is written, so
// it gets its name when it is whole.
#include "config/json.hpp"
#include "objects/http.hpp"

namespace braid::objects {
namespace {

/// Keys have three parts.
constexpr int kDeepestFolder = 3;

class WebHdfsStore final : public Store {
 public:
  WebHdfsStore(const StoreSetting& setting, Patience patience, const StoreExtras& extras)
      : setting_(setting), patience_(patience), extras_(extras) {}

  Outcome<StoreError> put(const std::string& key, std::span<const Bytes> parts) override {
    const std::string unfinished = key + std::string(kUnfinished);
    const auto where = send({"PUT", url_of(unfinished, "CREATE&overwrite=true")});
    if (!where) return Unexpected{where.error()};
    if (where->location.empty()) return Unexpected{where->refusal()};
    const auto written = done(send({"PUT", where->location, {"Content-Type: application/octet-stream"}, parts}));
    if (!written) return written;
    const std::string rename = url_of(unfinished, "RENAME&destination=/" + percent_encoded(setting_.prefix + key, "/"));
    if (extras_.replaces) return done(send({"PUT", rename + "&renameoptions=OVERWRITE"}));
    const auto named = send({"PUT", rename});
    if (!done(named) || named->body.view().find("true") != std::string_view::npos) return done(named);
    // An earlier try may have got through.
    const auto there = done(send({"GET", url_of(key, "GETFILESTATUS")}));
    return there ? done(send({"DELETE", url_of(unfinished, "DELETE")})) : there;
  }

  StoreResult<Bytes> get(const std::string& key, std::uint64_t position, std::size_t length) override {
    const std::string open = "OPEN&offset=" + std::to_string(position) + "&length=" + std::to_string(length);
    auto answer = send({"GET", url_of(key, open), {}, {}, length});
    if (answer && !answer->location.empty()) answer = send({"GET", answer->location, {}, {}, length});
    return exactly(std::move(answer), length, 200);
  }

  Outcome<StoreError> remove(const std::string& key) override {
    for (const std::string& path : {key + std::string(kUnfinished), key})
      if (const auto removed = done(send({"DELETE", url_of(path, "DELETE")})); !removed) return removed;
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
  Outcome<StoreError> list_into(std::vector<ListedObject>& found, const std::string& folder, int depth) {
    const auto answer = send({"GET", url_of(folder, "LISTSTATUS")});
    if (answer && answer->status == 404 && answer->body.view().find("FileNotFound") != std::string_view::npos)
      return ok;
    if (!done(answer)) return done(answer);
    const Json said = parse_json(answer->body.view()).value_or({});
    const Json* files = said.find("FileStatuses");
    if (!files) return Unexpected{StoreError{"its answer is no list"}};
    for (const Json& file : files->items("FileStatus")) {
      const std::string key = folder + file.text("pathSuffix");
      const std::int64_t* bytes = file.find("length") ? file.find("length")->get<std::int64_t>() : nullptr;
      if (!bytes || *bytes < 0) return Unexpected{StoreError{"its list is odd"}};
      if (file.text("type") == "FILE") found.push_back({key, static_cast<std::uint64_t>(*bytes)});
      if (file.text("type") != "DIRECTORY" || depth == kDeepestFolder) continue;
      if (const auto listed = list_into(found, key + "/", depth + 1); !listed) return listed;
    }
    return ok;
  }

  std::string url_of(const std::string& key, const std::string& operation) const {
    return setting_.url + "/webhdfs/v1/" + setting_.prefix + percent_encoded(key, "/") + "?op=" + operation +
           (setting_.user.empty() ? "" : "&user.name=" + percent_encoded(setting_.user)) +
           (setting_.secret.empty() ? "" : "&delegation=" + percent_encoded(setting_.secret));
  }
  StoreResult<HttpAnswer> send(const HttpRequest& request) const {
    if (!may_follow(setting_.url, request.url))
      return Unexpected{StoreError{"it sends on to an address of another protocol"}};
    return send_http(extras_.tls, patience_, request);
  }

  const StoreSetting setting_;
  const Patience patience_;
  const StoreExtras extras_;
};

}  // namespace

std::unique_ptr<Store> open_webhdfs(const StoreSetting& setting, Patience patience, const StoreExtras& extras) {
  return std::make_unique<WebHdfsStore>(setting, patience, extras);
}

}  // namespace braid::objects
