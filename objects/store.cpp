// Braid, Apache-2.0.
#include "objects/store.hpp"

namespace braid::objects {

std::unique_ptr<Store> open_store(const StoreSetting& setting, Patience patience) {
  StoreSetting plain = setting;
  while (plain.url.size() > 1 && plain.url.ends_with('/')) plain.url.pop_back();
  if (!plain.prefix.empty()) plain.prefix += '/';
  if (plain.kind == StoreKind::directory) return open_directory(plain);
  return plain.kind == StoreKind::webhdfs ? open_webhdfs(plain, patience) : open_bucket(plain, patience);
}

}  // namespace braid::objects
