// Braid, Apache-2.0.
#include "actors/mirrors/extension.hpp"

#include "actors/mirrors/mirror_table.hpp"

namespace braid::mirrors {
namespace {

void define_mirrors(ext::Definition& it) {
  it.describe("Mirrors of topics from Kafka or from another Braid cluster.");
  it.go_on_when_slow();
  it.at_each_shard(1, [](ext::Shard& shard) { shard.keep<MirrorTable>(shard); });
}

}  // namespace

void compile_in_extension() {
  static constexpr ext::Entry entry{.name = kExtensionName, .define = define_mirrors};
  braid_compile_in(&entry);
}

}  // namespace braid::mirrors
