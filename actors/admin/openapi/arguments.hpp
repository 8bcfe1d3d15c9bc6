// Braid, Apache-2.0.
//
// The parameters of a request and the fields of its body, checked against the description of its route (calls.hpp):
// what is there is of its type and within its bounds, and what is required is there.
#pragma once

#include "actors/admin/routes.hpp"

namespace braid {

class CallArguments {
 public:
  CallArguments(Json query, std::shared_ptr<const Json> body) : query_(std::move(query)), body_(std::move(body)) {}

  const Json& body() const { return *body_; }
  // The field of that name, else the parameter.
  bool has(std::string_view name) const { return find(name) != nullptr; }
  std::string text(std::string_view name) const;
  std::int64_t number(std::string_view name, std::int64_t otherwise) const;
  bool flag(std::string_view name, bool otherwise = false) const;

 private:
  const Json* find(std::string_view name) const;

  Json query_;
  std::shared_ptr<const Json> body_;
};

/// Or the answer that says what is wrong. Under RabbitMQ's paths what is unknown is passed over, as there.
Result<CallArguments, AdminResponse> read_arguments(const AdminRequest& request);

}  // namespace braid
