// Braid, Apache-2.0.
//
// A caller as extensions see it. Making one costs nothing; it looks when it is asked.
#pragma once

#include <braid/extension.hpp>

#include "actors/door/caller.hpp"

namespace braid {

class CallerView final : public ext::BuiltInClient {
 public:
  /// `id`: while it has not announced one.
  explicit CallerView(const Caller& caller, std::string_view id = {}) : caller_(caller), id_(id) {}

  std::string_view protocol() const override { return caller_.protocol_; }
  std::string_view id() const override { return caller_.announced_ ? caller_.announced_->id : id_; }
  std::string_view user() const override { return caller_.principal().name; }
  std::string_view tenant() const override { return caller_.tenant(); }
  std::string_view address() const override {
    return caller_.stream_ ? caller_.stream_->peer().ip : std::string_view();
  }
  std::uint16_t port() const override { return caller_.stream_ ? caller_.stream_->peer().port : 0; }
  std::vector<std::string> roles() const override;

 private:
  const Caller& caller_;
  const std::string_view id_;
};

}  // namespace braid
