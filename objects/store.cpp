// Braid, Apache-2.0.
#include "objects/store.hpp"

namespace braid::objects {

std::unique_ptr<Store> open_store(const StoreSetting& setting, Patience patience, StoreExtras extras) {
  if (!setting.ca.empty()) extras.tls.ca = setting.ca;
  StoreSetting plain = setting;
  while (plain.url.size() > 1 && plain.url.ends_with('/')) plain.url.pop_back();
  if (!plain.prefix.empty()) plain.prefix += '/';
  if (plain.kind == StoreKind::directory) return with_time_out(open_directory(plain), patience);
  return plain.kind == StoreKind::webhdfs ? open_webhdfs(plain, patience, extras)
                                          : open_bucket(plain, patience, extras);
}

}  // namespace braid::objects
