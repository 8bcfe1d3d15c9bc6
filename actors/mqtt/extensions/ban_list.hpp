// Braid, Apache-2.0.
//
// `mqtt.bans`, ready to be asked: patterns compiled, addresses and times read.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "config/name_pattern.hpp"
#include "config/settings.hpp"
#include "model/ids.hpp"
#include "security/address_range.hpp"

namespace braid::mqtt {

class BanList {
 public:
  /// False when they are those that it has.
  bool follow(const std::vector<BanSetting>& bans);
  /// The first ban that meets the client now; null when there is none.
  const BanSetting* find(std::string_view client_id, std::string_view user, std::string_view ip, Timestamp now) const;

 private:
  struct Ban {
    BanSetting said;
    security::AddressRange addresses;
    std::optional<NamePattern> clients, users;
    std::int64_t until_ms;
  };

  std::vector<Ban> bans_;
};

}  // namespace braid::mqtt
