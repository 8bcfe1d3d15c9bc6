// Braid, Apache-2.0.
//
// From what a client has sent to a FileDescriptorProto that libprotobuf can be trusted with.
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <map>
#include <utility>

#include "model/utf8.hpp"
#include "schemas/protobuf/protobuf.hpp"
#include "security/crypto.hpp"

namespace braid::schemas::protobuf {
namespace {

constexpr std::size_t kMaxNesting = 30;
/// The parser takes some hundred bytes for each.
constexpr std::size_t kMaxTokens = 200'000;

/// The first ends the parse: what the parser makes of the rest can take any time.
struct SyntaxErrors final : pb::io::ErrorCollector {
  void AddError(int line, pb::io::ColumnNumber column, const std::string& message) override {
    invalid("line " + std::to_string(line + 1) + ", column " + std::to_string(column + 1) + ": " +
            message.substr(0, 300));
  }
};

/// The parser calls itself for each bracket and each dot in the name of an option, and it looks for a free name for
/// each optional field, in cubic time when they are all alike.
void check_tokens(std::string_view text, Work& work) {
  pb::io::ArrayInputStream stream(text.data(), static_cast<int>(text.size()));
  SyntaxErrors errors;
  pb::io::Tokenizer tokens(&stream, &errors);
  std::vector<std::map<std::string, int>> blocks(1);  // the names of optional fields in each that is open
  std::size_t count = 0, angles = 0, lists = 0, dots = 0;
  bool is_optional = false;
  while (tokens.Next()) {
    work.spend(8);
    if (++count > kMaxTokens) throw Refusal{Code::too_large, "The schema has more than 200000 tokens"};
    const std::string &token = tokens.current().text, &before = tokens.previous().text;
    is_optional |= token == "optional" && (before == ";" || before == "{" || before == "}");
    if (tokens.current().type != pb::io::Tokenizer::TYPE_SYMBOL) continue;
    const char symbol = token.front();
    if (symbol == '=' && std::exchange(is_optional, false)) {
      std::string name = before;  // that of a group is made small
      for (char& c : name) c |= 32;
      if (++blocks.back()[name] > 8) invalid(in_quotes(before) + " is defined too many times");
    }
    if (symbol == '{') blocks.emplace_back();
    if (symbol == '}' && blocks.size() > 1) blocks.pop_back();
    angles = symbol == '<' ? angles + 1 : symbol == '>' && angles > 0 ? angles - 1 : angles;
    lists = symbol == '[' ? lists + 1 : symbol == ']' && lists > 0 ? lists - 1 : lists;
    dots = symbol == '.' ? dots + 1 : symbol == '(' || symbol == ')' ? dots : 0;
    if (blocks.size() - 1 + angles > kMaxNesting || lists > kMaxNesting || dots > 2 * kMaxNesting)
      invalid("it is nested too deeply");
    // Within the value of an option this begins a comment, which would hide brackets from the count.
    if (symbol == '#') invalid("'#' is not allowed");
  }
}

/// Goes through everything that a file declares. `scope_bytes`: the length of the name around it.
void weigh(const pb::Message& part, std::size_t scope_bytes, bool is_compiled, Work& work) {
  const pb::Reflection& reflection = *part.GetReflection();
  std::vector<const pb::FieldDescriptor*> fields;
  reflection.ListFields(part, &fields);
  std::size_t ranges = 0, members = 0, options = 0;
  for (const auto* field : fields) {
    const std::string& name = field->name();
    if (!field->is_repeated()) {
      if (name == "name" || name == "package") scope_bytes += 1 + reflection.GetString(part, field).size();
      continue;
    }
    const auto count = static_cast<std::size_t>(reflection.FieldSize(part, field));
    (name.ends_with("_range") ? ranges : name == "uninterpreted_option" ? options : members) += count;
  }
  if (scope_bytes > kMaxNameBytes) invalid("a name is too long");
  if (options != 0 && is_compiled) invalid("a descriptor has options that are not compiled");
  // Each range is held against each other and each field, and each option against those before it.
  work.spend(30 + 4 * ranges * (ranges + members) + options * (300 + options));
  // These are options. A byte of them may be printed as two names.
  if (!reflection.GetUnknownFields(part).empty()) work.spend(200 * part.ByteSizeLong());
  for (const auto* field : fields) {
    if (field->cpp_type() != pb::FieldDescriptor::CPPTYPE_MESSAGE) continue;
    if (!field->is_repeated()) weigh(reflection.GetMessage(part, field), scope_bytes, is_compiled, work);
    for (int i = 0; field->is_repeated() && i < reflection.FieldSize(part, field); ++i)
      weigh(reflection.GetRepeatedMessage(part, field, i), scope_bytes, is_compiled, work);
  }
}

}  // namespace

bool read_file(std::string_view text, pb::FileDescriptorProto& file, Work& work) {
  // It would write to the standard error what it thinks of a client's schema.
  [[maybe_unused]] static auto* const before = pb::SetLogHandler(nullptr);
  text = without_byte_order_mark(text);
  const auto compiled = security::from_base64(text);
  if (compiled) {
    if (!file.ParseFromString(*compiled)) invalid("it is neither a .proto file nor a descriptor in base64");
  } else {
    check_tokens(text, work);
    pb::io::ArrayInputStream stream(text.data(), static_cast<int>(text.size()));
    SyntaxErrors errors;
    pb::io::Tokenizer tokens(&stream, &errors);
    pb::compiler::Parser parser;
    parser.RecordErrorsTo(&errors);
    if (!parser.Parse(&tokens, &file)) invalid("it is not a .proto file");
  }
  file.clear_name();
  file.clear_source_code_info();
  weigh(file, 0, compiled.has_value(), work);
  return compiled.has_value();
}

}  // namespace braid::schemas::protobuf
