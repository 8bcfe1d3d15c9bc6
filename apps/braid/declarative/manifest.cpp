// Braid, Apache-2.0.
#include "apps/braid/declarative/manifest.hpp"

#include <algorithm>
#include <filesystem>

#include "apps/braid/call.hpp"
#include "apps/braid/declarative/kinds.hpp"
#include "apps/braid/output.hpp"
#include "config/yaml.hpp"
#include "config/yaml_boolean.hpp"

namespace braid::cli::declarative {
namespace {

/// The YAML reader takes 1 MiB in one document, so a larger export has several.
constexpr std::size_t kExportedDocumentBytes = 512 << 10;
constexpr std::size_t kMaxReferencedBytes = 1 << 20;

/// A number keeps its digits, because it may turn out to be a name.
Json json_of_scalar(const YamlNode& node) {
  if (node.is_quoted) return node.text;
  if (const auto flag = parse_yaml_boolean(node.text)) return *flag;
  Json number = parse_json(node.text).value_or({});
  if (number.get<std::int64_t>() && to_json(number) == node.text) return number;
  return number.get<double>() ? Json(Json::Value(Json::Number{node.text})) : Json(node.text);
}

/// Records the line of each key in `source`. `lines_before` is the number of lines before the document.
Json json_of_node(const YamlNode& node, const std::string& path, int lines_before, Source& source) {
  if (node.kind == YamlNode::Kind::null) return {};
  if (node.kind == YamlNode::Kind::scalar) return json_of_scalar(node);
  if (node.kind == YamlNode::Kind::sequence) {
    Json::Array items;
    for (const YamlNode& item : node.items) items.push_back(json_of_node(item, path, lines_before, source));
    return items;
  }
  Json::Object members;
  std::set<std::string_view> seen;
  for (std::size_t i = 0; i < node.values.size(); ++i) {
    const std::string& name = node.keys[i].text;
    const std::string inner = std::string(path).append(path.empty() ? "" : ".").append(name);
    if (!inner.empty()) source.lines[inner] = lines_before + node.keys[i].line;
    if (node.keys[i].kind != YamlNode::Kind::scalar) throw Invalid{path, "a key must be a text"};
    if (!seen.insert(name).second) throw Invalid{inner, "it is given twice"};
    members.emplace_back(name, json_of_node(node.values[i], inner, lines_before, source));
  }
  return members;
}

class DocumentReader {
 public:
  DocumentReader(Manifest& manifest, const std::string& file, int lines_before, const ReadReference& read)
      : manifest_(manifest), file_(file), lines_before_(lines_before), read_(read) {}

  void read(std::string_view text) {
    const auto root = parse_yaml(text);
    if (!root) return report(root.error().line, root.error().text);
    if (root->kind != YamlNode::Kind::mapping && root->kind != YamlNode::Kind::null)
      return report(root->line, "expected a mapping with some of " + section_names());
    for (std::size_t i = 0; i < root->values.size(); ++i) read_section(root->keys[i], root->values[i]);
  }

 private:
  static std::string section_names() {
    std::string names;
    for (const Kind* kind : kinds()) names.append(names.empty() ? "" : ", ").append(kind->section);
    return names;
  }

  void read_section(const YamlNode& key, const YamlNode& value) {
    const auto all = kinds();
    const auto kind = std::ranges::find_if(all, [&](const Kind* each) { return each->section == key.text; });
    if (kind == all.end()) return report(key.line, "unknown section '" + key.text + "'; expected " + section_names());
    if (value.kind == YamlNode::Kind::null) return;
    if (*kind == &setting_kind()) return read_settings(value, "");
    if (value.kind != YamlNode::Kind::sequence) return report(key.line, key.text + ": expected a list");
    for (const YamlNode& item : value.items) read_item(**kind, item, item.line, "");
  }

  void read_settings(const YamlNode& mapping, const std::string& prefix) {
    if (mapping.kind != YamlNode::Kind::mapping) return report(mapping.line, "settings: expected a mapping");
    for (std::size_t i = 0; i < mapping.values.size(); ++i) {
      const std::string name = prefix + mapping.keys[i].text;
      if (mapping.values[i].kind == YamlNode::Kind::mapping)
        read_settings(mapping.values[i], name + '.');
      else
        read_item(setting_kind(), mapping.values[i], mapping.keys[i].line, name);
    }
  }

  void read_item(const Kind& kind, const YamlNode& node, int line, const std::string& setting) {
    // The reader gives a block mapping the position of what precedes it, so its first key is more exact.
    if (!node.keys.empty()) line = node.keys.front().line;
    Source source{file_, {{"", lines_before_ + line}}};
    try {
      Json fields = json_of_node(node, "", lines_before_, source);
      if (&kind == &setting_kind()) fields = Json::Object{{"name", setting}, {"value", fields}};
      manifest_.add({&kind, std::move(fields), source}, read_);
    } catch (const Invalid& invalid) {
      manifest_.problems.push_back(source.problem(invalid));
    }
  }

  void report(int line, std::string text) {
    manifest_.problems.push_back({file_, lines_before_ + line, std::move(text)});
  }

  Manifest& manifest_;
  const std::string& file_;
  int lines_before_;
  const ReadReference& read_;
};

bool is_document_start(std::string_view line) {
  if (!line.starts_with("---")) return false;
  const std::size_t rest = line.find_first_not_of(" \t\r", 3);
  return rest == std::string_view::npos || (rest > 3 && line[rest] == '#');
}

/// Returns true if a literal block would be read back as the same text.
bool fits_block(const std::string& text) {
  const auto is_control = [](unsigned char c) { return (c < ' ' && c != '\n') || c == 0x7f; };
  return text.find('\n') != std::string::npos && text.front() > ' ' && !text.ends_with("\n\n") &&
         text.find(" \n") == std::string::npos && !text.ends_with(' ') && std::ranges::none_of(text, is_control);
}

/// Puts `first` before the first line, and as many spaces before the others.
std::string indented(std::string_view text, const std::string& first) {
  std::string result;
  for (std::size_t at = 0, end = 0; at < text.size(); at = end + 1) {
    end = std::min(text.find('\n', at), text.size());
    if (end > at) result += at == 0 ? first : std::string(first.size(), ' ');
    result.append(text.substr(at, end - at)) += '\n';
  }
  return result;
}

}  // namespace

ReadReference references_of(const std::string& file) {
  return [file](const std::string& field, const std::string& reference) {
    const std::size_t start = reference.find(':') + 1;
    const std::string name = reference.substr(start, reference.size() - start - 1);
    if (reference.starts_with("${env:")) {
      std::string value = from_environment(name.c_str());
      if (value.empty()) throw Invalid{field, "the environment variable " + name + " is not set"};
      return value;
    }
    try {
      return read_text(std::filesystem::path(".") / std::filesystem::path(file).parent_path() / name,
                       kMaxReferencedBytes);
    } catch (const Failure& failure) {
      throw Invalid{field, failure.text};
    }
  };
}

void Manifest::add_file(const std::string& file, std::string_view text, const ReadReference& read) {
  std::size_t start = 0;
  int lines_before = 0, line = 0;
  for (std::size_t at = 0, end = 0; at < text.size(); at = end + 1) {
    end = std::min(text.find('\n', at), text.size());
    ++line;
    if (!is_document_start(text.substr(at, end - at))) continue;
    DocumentReader(*this, file, lines_before, read).read(text.substr(start, at - start));
    start = std::min(end + 1, text.size());
    lines_before = line;
  }
  DocumentReader(*this, file, lines_before, read).read(text.substr(start));
}

void Manifest::add(const Declaration& declaration, const ReadReference& read) try {
  for (Resource& resource : declaration.kind->declare(declaration.fields, read)) {
    resource.source = declaration.source;
    resources.push_back(std::move(resource));
  }
} catch (const Invalid& invalid) {
  problems.push_back(declaration.source.problem(invalid));
}

std::string write_manifest(std::span<const Resource> resources) {
  std::string text;
  const Kind* section = nullptr;
  std::size_t document_start = 0;
  for (const Resource& resource : resources) {
    const std::string item =
        resource.kind == &setting_kind()
            ? indented(yaml_text(Json::Object{{resource.text("name"), resource.get("value")}}), "  ")
            : indented(yaml_text(resource.spec), "  - ");
    if (section && text.size() + item.size() - document_start > kExportedDocumentBytes) {
      text += "---\n";
      document_start = text.size();
      section = nullptr;
    }
    if (section != resource.kind) text.append(resource.kind->section) += ":\n";
    section = resource.kind;
    text += item;
  }
  return text;
}

Json json_of_yaml(std::string_view text) try {
  const auto root = parse_yaml(text);
  Source unused;
  return root ? json_of_node(*root, "", 0, unused) : Json();
} catch (const Invalid&) {
  return {};
}

std::string yaml_text(const Json& value) {
  std::string text;
  for (const auto& [name, member] : members_of(value)) {
    const auto* lines = member.get<std::string>();
    if (lines && fits_block(*lines))
      text += quote_yaml(name) + (lines->ends_with('\n') ? ": |\n" : ": |-\n") + indented(*lines, "  ");
    else
      text += to_yaml(Json::Object{{name, member}});
  }
  return text;
}

}  // namespace braid::cli::declarative
