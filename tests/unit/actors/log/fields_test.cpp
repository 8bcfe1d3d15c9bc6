// Braid, Apache-2.0.
#include "actors/log/calls/fields.hpp"

#include <catch2/catch.hpp>

namespace braid::calls {
namespace {

struct OldItem {
  std::string name;
};
struct OldOrder {
  std::vector<OldItem> items;
  Bytes receipt;
};

/// The next release has added to both lists.
struct NewItem {
  std::string name;
  Bytes picture = Bytes::literal("none");
  int count = 1;
};
struct NewOrder {
  std::vector<NewItem> items;
  Bytes receipt;
  std::optional<NewItem> gift = {};
};

cluster::CallBody body_with(std::string_view fields, std::size_t payloads) {
  return {Bytes::copy(fields), std::vector<Bytes>(payloads, Bytes::literal("payload"))};
}

}  // namespace

BRAID_FIELDS(OldItem, &S::name);
BRAID_FIELDS(OldOrder, &S::items, &S::receipt);
BRAID_FIELDS(NewItem, &S::name, &S::picture, &S::count);
BRAID_FIELDS(NewOrder, &S::items, &S::receipt, &S::gift);

TEST_CASE("a reader skips the fields and payloads that it does not know, in lists of any length") {
  const std::string name(GENERATE(0U, 123U, 124U, 125U, 126U, 16'379U, 16'380U, 3'000'000U), 'n');
  const NewItem item{name, Bytes::literal("picture"), 7};
  const cluster::CallBody body = encode(NewOrder{{item, {"second"}}, Bytes::literal("receipt"), item});

  const auto older = decode<OldOrder>(body);
  REQUIRE(older);
  REQUIRE(older->items.size() == 2);
  CHECK((older->items[0].name == name));
  CHECK(older->items[1].name == "second");
  CHECK(older->receipt.view() == "receipt");

  const auto newer = decode<NewOrder>(body);
  REQUIRE((newer && newer->gift));
  CHECK(newer->gift->picture.view() == "picture");
  CHECK(newer->gift->count == 7);
}

TEST_CASE("a reader gives missing fields their defaults, and takes no payload for them") {
  const auto order = decode<NewOrder>(encode(OldOrder{{{"first"}, {"second"}}, Bytes::literal("receipt")}));
  REQUIRE(order);
  REQUIRE(order->items.size() == 2);
  CHECK(order->items[1].name == "second");
  CHECK(order->items[1].picture.view() == "none");
  CHECK(order->items[1].count == 1);
  CHECK(order->receipt.view() == "receipt");
  CHECK_FALSE(order->gift);
}

TEST_CASE("a body whose lengths or payloads do not add up is malformed") {
  using namespace std::string_view_literals;
  REQUIRE(decode<OldOrder>(body_with("\x02\x00\x00"sv, 1)));
  CHECK_FALSE(decode<OldOrder>(body_with("\x03\x00\x00"sv, 1)));            // The list is longer than the body.
  CHECK_FALSE(decode<OldOrder>(body_with("\x02\x00\x00\x00"sv, 1)));        // A byte follows the list.
  CHECK_FALSE(decode<OldOrder>(body_with("\x02\x00\x01"sv, 1)));            // The payload is missing.
  CHECK_FALSE(decode<OldOrder>(body_with("\x02\x00\x00"sv, 2)));            // No field can have the second payload.
  CHECK_FALSE(decode<OldItem>(body_with("\x02\x02no"sv, 0)));               // The text ends after its list.
  CHECK_FALSE(decode<std::vector<Bytes>>(body_with("\x02\x00\x00"sv, 1)));  // One payload is used twice.

  const cluster::CallBody whole = encode(NewOrder{{{"first"}}, {}, NewItem{"gift"}});
  for (std::size_t size = 0; size < whole.fields.size(); ++size)
    CHECK_FALSE(decode<NewOrder>({whole.fields.slice(0, size), whole.payloads}));
}

}  // namespace braid::calls
