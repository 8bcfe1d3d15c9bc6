// Braid, Apache-2.0.
//
// The HTTP API of this cluster, of another Braid, or of a Schema Registry, for a thread that may block.
#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "actors/extensions/admin_requests.hpp"
#include "actors/mirrors/source.hpp"
#include "clients/address_choice.hpp"
#include "objects/http.hpp"

namespace braid::mirrors {

class JsonApi {
 public:
  struct Answer {
    int status = 0;
    Json body = {};

    bool is_done() const { return status / 100 == 2; }
    std::string reason() const;
  };

  virtual ~JsonApi() = default;
  /// Throws Failure if there is no answer.
  virtual Answer exchange(const LocalAdminRequest& request) = 0;

  // These also throw Failure if the request is refused.
  Json ask(const LocalAdminRequest& request);
  /// Returns all pages of /api/v1/`things`.
  std::vector<Json> list(const std::string& things);
  /// Internal topics are left out.
  Topics list_topics();
};

class RemoteApi final : public JsonApi {
 public:
  /// This is the source, which must be a Braid.
  RemoteApi(const Definition& definition, const std::atomic<bool>& is_ending);
  RemoteApi(const Definition& definition, const std::string& urls, const std::string& user, const std::string& password,
            const std::atomic<bool>& is_ending);

  Answer exchange(const LocalAdminRequest& request) override;
  /// This is for a route whose answer is not JSON.
  Bytes ask_for_bytes(const LocalAdminRequest& request);

 private:
  /// It tries each address, beginning with the one that has answered last.
  objects::HttpAnswer send(const LocalAdminRequest& request);

  const std::vector<std::string> urls_;
  clients::AddressChoice choice_{urls_.size()};
  std::string authorization_;
  objects::HttpTls tls_;
  const std::atomic<bool>& is_ending_;
};

}  // namespace braid::mirrors
