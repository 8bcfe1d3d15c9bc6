// Braid, Apache-2.0.
//
// SQLite on the simulated disk, alone: in a cluster the log would make up for whatever it lost.
#include "persistence/catalog/disk_vfs.hpp"

#include <catch2/catch.hpp>

#include "persistence/catalog/commands.hpp"
#include "persistence/catalog/store.hpp"
#include "persistence/testing/sim_disk.hpp"
#include "support/seed.hpp"

namespace braid {

TEST_CASE("a catalog over Disk keeps what it has answered, at whichever write the power fails", "[nodes]") {
  const auto seed = test_seed();
  for (std::uint64_t fatal_write = 1, writes = 1; writes + 1 >= fatal_write; ++fatal_write) {
    CAPTURE(fatal_write);
    SimDisk platter(seed + fatal_write);
    writes = 0;
    platter.set_clock([&] {
      if (++writes == fatal_write) platter.kill();
      return Timestamp{};
    });
    std::size_t answered = 0;
    {
      const auto disk = platter.attach({}, {});
      REQUIRE(disk->make_directories("/data"));
      DiskVfs vfs(*disk);
      auto store = CatalogStore::open({"/data/catalog.db", {}, vfs.name()});
      for (std::uint8_t i = 1; store && i <= 4; ++i) {
        const CreateTopics create{{{"t" + std::to_string(i), TopicId{{i}}, 200, {}, false, {}}}};
        answered += (*store)->apply(std::vector{encode(InitializeCatalog{"c", 4}), encode(create)}).has_value();
      }
    }
    if (writes < fatal_write) REQUIRE(answered == 4);
    platter.set_clock({});
    platter.crash();

    const auto disk = platter.attach({}, {});
    DiskVfs vfs(*disk);
    auto store = CatalogStore::open({"/data/catalog.db", {}, vfs.name()});
    INFO((store ? "" : store.error().what));
    REQUIRE(store);
    const auto topics = (*store)->load_topics();
    REQUIRE(topics);
    CHECK((topics->size() == answered || topics->size() == answered + 1));
  }
}

TEST_CASE("a catalog that cannot be read for a moment is not called damaged", "[nodes]") {
  SimDisk platter(test_seed());
  const auto disk = platter.attach({}, {});
  REQUIRE(disk->make_directories("/data"));
  DiskVfs vfs(*disk);
  const auto open = [&] { return CatalogStore::open({"/data/catalog.db", {}, vfs.name()}); };
  REQUIRE(open());
  for (std::uint64_t failing_read = 1; failing_read <= 60; ++failing_read) {
    platter.fail(SimDisk::Operation::read, failing_read);
    if (const auto store = open(); !store) {
      INFO(store.error().what);
      CHECK(store.error().code == Errc::storage_failed);
    }
    platter.heal();
  }
  CHECK(open());
}

}  // namespace braid
