// Braid, Apache-2.0.
//
// Compares what this build sends to other nodes with cluster/wire/frozen_forms.txt. The test is in this program because
// that links all modules. `test_apps "[.freeze]"` writes the file.
#include "actors/log/calls/wire_forms.hpp"

#include <algorithm>
#include <catch2/catch.hpp>
#include <fstream>
#include <regex>
#include <sstream>

#include "cluster/nodes/traits.hpp"
#include "support/source_tree.hpp"

namespace braid::calls {
namespace {

std::filesystem::path frozen_forms_path() {
  return source_tree() / "cluster/wire/frozen_forms.txt";
}

/// A FlatBuffers struct is one line, because it cannot grow. Each member of anything else is a line with its number.
void add_schema(FormLines& lines, const std::filesystem::path& path) {
  std::string text;
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) text += line.substr(0, line.find("//")) + ' ';
  text = std::regex_replace(text, std::regex(R"(\s+)"), " ");
  const std::regex declaration(R"((table|struct|union|enum) ([^{]*) \{([^}]*)\})");
  for (std::sregex_iterator found(text.begin(), text.end(), declaration), end; found != end; ++found) {
    const std::string kind = (*found)[1], name = path.filename().string() + ' ' + kind + ' ' + found->str(2);
    std::istringstream members(found->str(3));
    std::string member;
    const char separator = kind == "struct" ? '}' : kind == "table" ? ';' : ',';
    for (int number = 0; std::getline(members >> std::ws, member, separator); ++number)
      lines.insert(name + ' ' + std::to_string(number) + ": " + member.substr(0, member.find_last_not_of(' ') + 1));
  }
}

FormLines current_forms() {
  FormLines lines = describe_wire_forms();
  add_schema(lines, source_tree() / "cluster/wire/cluster.fbs");
  add_schema(lines, source_tree() / "persistence/catalog/commands.fbs");
  return lines;
}

std::vector<std::string> lines_only_in(const FormLines& these, const FormLines& others) {
  std::vector<std::string> lines;
  std::ranges::set_difference(these, others, std::back_inserter(lines));
  return lines;
}

}  // namespace

TEST_CASE("the frozen wire forms stay, and new ones come with a new protocol version") {
  std::ifstream file(frozen_forms_path());
  std::string word;
  int frozen_version = 0;
  REQUIRE((file >> word >> frozen_version >> std::ws).good());
  FormLines frozen;
  for (std::string line; std::getline(file, line);) frozen.insert(line);

  INFO("cluster/wire/README.md says how to change a wire form");
  const FormLines current = current_forms();
  const cluster::ProtocolVersions spoken = cluster::protocol_versions();
  // A release whose calls are not frozen shares only stored forms with this build.
  const auto is_call = [](const std::string& line) { return line.starts_with("struct "); };
  if (std::ranges::any_of(frozen, is_call)) CHECK(spoken.oldest <= frozen_version);
  CHECK(spoken.newest >= frozen_version);
  const std::vector<std::string> changed = lines_only_in(frozen, current), added = lines_only_in(current, frozen);
  CAPTURE(changed, added);
  CHECK(changed.empty());
  if (spoken.newest == frozen_version) CHECK(added.empty());
}

TEST_CASE("a wire form is described by the names, types and numbers of its parts") {
  const FormLines current = current_forms();
  for (const char* line : {"struct Segment 1: first=int", "struct Segment 4: frames=list<body>",
                           "variant member::Note.1: member::LeaseGrant", "enum Kind::backup_request = 39",
                           "cluster.fbs table Frame 1: body: Body (required)", "cluster.fbs union Body 0: Hello"}) {
    CAPTURE(line);
    CHECK(current.contains(line));
  }
}

TEST_CASE("the wire forms of this protocol version", "[.freeze]") {
  std::ofstream file(frozen_forms_path());
  file << "version " << cluster::protocol_version() << '\n';
  for (const std::string& line : current_forms()) file << line << '\n';
  CHECK(file.good());
}

}  // namespace braid::calls
