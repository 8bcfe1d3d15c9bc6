// Braid, Apache-2.0.
//
// The arithmetic; that the system follows it is in tests/clients/python/page_cache_test.py.
#include "runtime/uv/cache_allowance.hpp"

#include <catch2/catch.hpp>

namespace braid {
namespace {

int mebibytes_left(CacheAllowance& allowance, std::int64_t now_ms) {
  int count = 0;
  while (allowance.take(1 << 20, now_ms)) ++count;
  return count;
}

}  // namespace

TEST_CASE("the page cache's allowance grows with time, for sixteen seconds", "[runtime][disk]") {
  CacheAllowance allowance(4 << 20);
  CHECK(mebibytes_left(allowance, 1000) == 64);
  CHECK(mebibytes_left(allowance, 1125) == 0);
  CHECK(mebibytes_left(allowance, 1500) == 2);
  CHECK(mebibytes_left(allowance, 3'600'000) == 64);
}

TEST_CASE("the page cache's allowance grows with what is read, up to a gibibyte", "[runtime][disk]") {
  CacheAllowance allowance(0);
  allowance.note_read(32 << 10);
  CHECK(mebibytes_left(allowance, 0) == 0);
  allowance.note_read(96 << 10);
  CHECK(mebibytes_left(allowance, 0) == 2);
  allowance.note_read(std::uint64_t{1} << 40);
  CHECK(mebibytes_left(allowance, 0) == 1024);
}

}  // namespace braid
