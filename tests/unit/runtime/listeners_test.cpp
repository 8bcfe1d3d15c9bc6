// Braid, Apache-2.0.
#include "runtime/listeners.hpp"

#include <catch2/catch.hpp>
#include <vector>

using braid::Listeners;

TEST_CASE("A listener hears nothing after its lifetime, and is removed as others are added") {
  Listeners<int> listeners;
  std::vector<int> heard;
  listeners.add([&](int event) { heard.push_back(event); });
  for (int i = 0; i < 1000; ++i) {
    const auto owner = std::make_shared<char>();
    listeners.add([&](int event) { heard.push_back(-event); }, owner);
    if (i == 500) listeners.tell(1);
  }
  listeners.tell(2);
  CHECK(heard == std::vector{1, -1, 2});
  CHECK(listeners.size() < 50);
}

TEST_CASE("A listener that is added during an event hears only of later ones") {
  Listeners<int> listeners;
  std::vector<int> heard;
  listeners.add([&](int event) {
    if (event == 1) listeners.add([&](int later) { heard.push_back(later); });
  });
  listeners.tell(1);
  listeners.tell(2);
  CHECK(heard == std::vector{2});
}
