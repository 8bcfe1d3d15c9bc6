// Braid, Apache-2.0.
//
// What a restore needs beside the records: the topics of a store, and how far groups have read them.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "model/bytes.hpp"
#include "objects/names.hpp"

namespace braid::objects {

struct Description {
  struct Partition {
    Offset start{0};  ///< what lies before it was deleted, whatever objects still have of it
    /// Of a cluster that was restored itself: the folders of those before it, and up to where their objects count.
    std::map<Folder, Offset> inherited = {};
  };
  struct Topic {
    TopicId id;
    std::string name;
    std::int32_t partition_count = 0;
    std::map<std::string, std::string> config = {};
    std::map<std::int32_t, Partition> partitions = {};  ///< those of which there is something to say
  };
  struct Position {
    std::string topic;
    std::int32_t partition = 0;
    Offset offset;
    std::string metadata;
  };
  struct Group {
    std::string name;
    bool is_share_group = false;
    std::vector<Position> positions = {};
  };

  std::string cluster_id;
  std::vector<Topic> topics = {};
  std::vector<Group> groups = {};
};

Bytes write_description(const Description& description);
std::optional<Description> read_description(const Bytes& bytes);

}  // namespace braid::objects
