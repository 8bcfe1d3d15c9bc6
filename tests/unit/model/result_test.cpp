// Braid, Apache-2.0.
#include "model/result.hpp"

#include <catch2/catch.hpp>
#include <memory>
#include <string>

using namespace braid;

static_assert(std::is_trivially_copyable_v<Result<int, char>>);
static_assert(std::is_nothrow_move_constructible_v<Result<std::string, std::string>>);

TEST_CASE("A result owns its value or its error through copies, moves and assignments") {
  using Owner = std::shared_ptr<int>;
  const Owner value = std::make_shared<int>(1), error = std::make_shared<int>(2);
  {
    Result<Owner, Owner> first = value, second = Unexpected{error};
    const auto copy = first;
    CHECK(value.use_count() == 3);
    first = second;
    CHECK(first.error() == error);
    CHECK(value.use_count() == 2);
    second = copy;
    CHECK(*second == value);
    first = std::move(second);
    CHECK(*first == value);
    CHECK(error.use_count() == 1);
    first = *&first;
    CHECK(*first == value);
  }
  CHECK(value.use_count() == 1);

  Result<std::unique_ptr<int>, int> movable = Unexpected{3};
  movable = std::make_unique<int>(4);
  CHECK(**movable == 4);
}

TEST_CASE("Asking a result for what it does not have throws") {
  const Result<int, int> value = 1, error = Unexpected{2};
  CHECK_THROWS_AS(value.error(), std::bad_variant_access);
  CHECK_THROWS_AS(*error, std::bad_variant_access);
  CHECK(error.value_or(3) == 3);
}
