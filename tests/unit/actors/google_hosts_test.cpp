// Braid, Apache-2.0.
#include <catch2/catch.hpp>

#include "objects/store.hpp"

TEST_CASE("Google's store is known by the host of its URL") {
  for (const char* url : {"https://storage.googleapis.com/bucket", "https://bucket.storage.googleapis.com",
                          "https://storage.googleapis.com:443/b", "https://storage.us-east1.rep.googleapis.com/b"})
    CHECK(braid::objects::is_at_google(url));
  for (const char* url : {"https://s3.example/storage.googleapis.com", "https://storage.googleapis.com.example/b", ""})
    CHECK(!braid::objects::is_at_google(url));
}
