// Braid, Apache-2.0.
//
// A file with its imports, linked. A text is kept as it came; a descriptor is written out as a text, since that is what
// most clients read.
#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <algorithm>
#include <map>

#include "schemas/protobuf/protobuf.hpp"
#include "security/crypto.hpp"

namespace braid::schemas::protobuf {
namespace {

struct LinkErrors final : pb::DescriptorPool::ErrorCollector {
  void AddError(const std::string&, const std::string& element, const pb::Message*, ErrorLocation,
                const std::string& message) override {
    if (first.empty()) first = in_quotes(element) + ": " + message.substr(0, 300);
  }
  std::string first;
};

/// The library unpacks whatever has this name when it prints an option. With a default it may hold itself without end.
void check_any(const pb::DescriptorPool& pool) {
  const pb::Descriptor* any = pool.FindMessageTypeByName("google.protobuf.Any");
  for (int i = 0; any && i < any->field_count(); ++i)
    if (any->field(i)->has_default_value() || any->field(i)->is_repeated())
      invalid("a field of 'google.protobuf.Any' is repeated, or has a default");
}

/// Each Any that is unpacked is copied, and may lead a hundred levels deeper, whose lines are indented. It is unpacked
/// only if the address of its type begins in this way.
void weigh_unpacking(const pb::Message& part, Work& work) {
  if (part.GetDescriptor()->name().ends_with("Options")) {
    const std::string bytes = part.SerializePartialAsString();
    for (std::size_t at = 0; (at = bytes.find("type.google", at)) != std::string::npos; ++at)
      work.spend(100 * bytes.size());
    return;
  }
  const pb::Reflection& reflection = *part.GetReflection();
  std::vector<const pb::FieldDescriptor*> fields;
  reflection.ListFields(part, &fields);
  for (const auto* field : fields) {
    if (field->cpp_type() != pb::FieldDescriptor::CPPTYPE_MESSAGE) continue;
    if (!field->is_repeated()) weigh_unpacking(reflection.GetMessage(part, field), work);
    for (int i = 0; field->is_repeated() && i < reflection.FieldSize(part, field); ++i)
      weigh_unpacking(reflection.GetRepeatedMessage(part, field, i), work);
  }
}

const pb::FileDescriptor& link(pb::DescriptorPool& pool, pb::FileDescriptorProto file, std::string_view name,
                               Work& work) {
  for (const std::string& needed : file.dependency()) {
    const std::string text = pool.FindFileByName(needed) ? "" : well_known_file(needed);
    if (text.empty()) continue;
    pb::FileDescriptorProto known;
    read_file(text, known, work);
    link(pool, std::move(known), needed, work);
  }
  file.set_name(std::string(name));
  LinkErrors errors;
  const pb::FileDescriptor* linked = pool.BuildFileCollectingErrors(file, &errors);
  if (!linked) invalid(errors.first);
  check_any(pool);
  return *linked;
}

/// Calls `visit` for each message, nested ones too.
template <class Visit>
void for_each_message(pb::RepeatedPtrField<pb::DescriptorProto>& messages, const Visit& visit) {
  for (pb::DescriptorProto& message : messages) {
    visit(message);
    for_each_message(*message.mutable_nested_type(), visit);
  }
}

/// Compilers write into a descriptor what a field is called in JSON anyway.
void drop_usual_json_names(pb::DescriptorProto& message) {
  for (pb::FieldDescriptorProto& field : *message.mutable_field()) {
    std::string usual;
    bool is_upper = false;
    for (const char c : field.name()) {
      if (c != '_') usual += is_upper && c >= 'a' && c <= 'z' ? static_cast<char>(c - 32) : c;
      is_upper = c == '_';
    }
    if (field.json_name() == usual) field.clear_json_name();
  }
}

/// The first value stays the first, for it is the default.
void sort_values(pb::RepeatedPtrField<pb::EnumDescriptorProto>& enums) {
  for (pb::EnumDescriptorProto& one : enums)
    std::stable_sort(one.mutable_value()->pointer_begin() + 1, one.mutable_value()->pointer_end(),
                     [](const auto* a, const auto* b) { return a->number() < b->number(); });
}

/// By number; those of a oneof together, where its lowest is.
void sort_fields(pb::DescriptorProto& message) {
  std::map<int, int> lowest;
  for (const auto& field : message.field())
    if (field.has_oneof_index()) {
      int& number = lowest.try_emplace(field.oneof_index(), field.number()).first->second;
      number = std::min(number, field.number());
    }
  const auto place = [&](const pb::FieldDescriptorProto* field) {
    return std::pair(field->has_oneof_index() ? lowest[field->oneof_index()] : field->number(), field->number());
  };
  std::sort(message.mutable_field()->pointer_begin(), message.mutable_field()->pointer_end(),
            [&](const auto* a, const auto* b) { return place(a) < place(b); });
  sort_values(*message.mutable_enum_type());
}

// A record on the wire names its message by its place among the nested ones, where the entries of maps count. The
// library prints maps behind all nested messages, which would move those. So an entry that stands before one is printed
// as a message, with an option that says nothing in the place of the one that makes it an entry.
constexpr std::string_view kStandIn = "option no_standard_descriptor_accessor = false;\n";
constexpr std::string_view kEntryOption = "option map_entry = true;\n";

void hold_places(pb::DescriptorProto& message) {
  if (message.has_options() && !message.options().no_standard_descriptor_accessor())
    message.mutable_options()->clear_no_standard_descriptor_accessor();
  bool is_before_a_message = false;
  for (int i = message.nested_type_size(); i-- > 0;) {
    pb::DescriptorProto& nested = *message.mutable_nested_type(i);
    const bool is_entry = nested.options().map_entry();
    hold_places(nested);
    is_before_a_message |= !is_entry;
    if (!is_entry || !is_before_a_message) continue;
    nested.mutable_options()->clear_map_entry();
    nested.mutable_options()->set_no_standard_descriptor_accessor(false);
  }
}

class ProtobufSchema final : public Schema {
 public:
  ProtobufSchema(std::string_view text, std::span<const Import> imports, Work& work) : text_(text) {
    for (const Import& import : imports) {
      if (imports_.FindFileByName(std::string(import.name))) continue;
      pb::FileDescriptorProto file;
      read_file(import.text, file, work);
      link(imports_, std::move(file), import.name, work);
    }
    pb::FileDescriptorProto file;
    if (read_file(text, file, work)) {
      for_each_message(*file.mutable_message_type(), drop_usual_json_names);
      // Checked as it is before it is changed for printing, and read again as everybody else will read it.
      pb::DescriptorPool pool(&imports_);
      link(pool, file, kOwnName, work);
      text_ = printed(std::exchange(file, {}), work);
      work.spend(text_.size());
      read_file(text_, file, work);
    }
    file_ = &link(own_, std::move(file), kOwnName, work);
  }

  const pb::FileDescriptor& linked() const { return *file_; }
  std::string text() const override { return text_; }
  std::string identity() const override { return descriptor().SerializeAsString(); }
  std::string serialized() const override { return security::to_base64(identity()); }
  std::string normalized(Work& work) const override {
    pb::FileDescriptorProto file = descriptor();
    // These two are indexes of imports.
    if (file.public_dependency().empty() && file.weak_dependency().empty())
      std::sort(file.mutable_dependency()->begin(), file.mutable_dependency()->end());
    sort_values(*file.mutable_enum_type());
    for_each_message(*file.mutable_message_type(), sort_fields);
    return printed(std::move(file), work);
  }
  Breaks breaks_reading(const Schema& writer, Work& work) const override {
    return compare(*static_cast<const ProtobufSchema&>(writer).file_, *file_, work);
  }

 private:
  static constexpr std::string_view kOwnName = "default";

  pb::FileDescriptorProto descriptor() const {
    pb::FileDescriptorProto file;
    file_->CopyTo(&file);
    return file;
  }

  std::string printed(pb::FileDescriptorProto file, Work& work) const {
    work.spend(15 * file.ByteSizeLong());  // the library makes a new type for the options of each field
    weigh_unpacking(file, work);
    for (pb::DescriptorProto& message : *file.mutable_message_type()) hold_places(message);
    pb::DescriptorPool pool(&imports_);
    const std::string whole = link(pool, std::move(file), kOwnName, work).DebugString();
    std::string text;
    std::size_t from = 0;
    for (std::size_t at; (at = whole.find(kStandIn, from)) != std::string::npos; from = at + kStandIn.size())
      text.append(whole, from, at - from).append(kEntryOption);
    return text.append(whole, from);
  }

  pb::DescriptorPool imports_{pb::DescriptorPool::generated_pool()};
  pb::DescriptorPool own_{&imports_};
  const pb::FileDescriptor* file_ = nullptr;
  std::string text_;
};

}  // namespace

std::unique_ptr<Schema> parse(std::string_view text, std::span<const Import> imports, Work& work) {
  return std::make_unique<ProtobufSchema>(text, imports, work);
}

const pb::FileDescriptor& file_of(const Schema& schema) {
  return static_cast<const ProtobufSchema&>(schema).linked();
}

}  // namespace braid::schemas::protobuf
