// Braid, Apache-2.0.
//
// What may change in a .proto file (protobuf.dev, "Updating A Message Type"), and what Confluent adds to that: the
// package and the names of messages stay, since consumers find their classes by them. Fields go by their numbers.
#include <google/protobuf/descriptor.h>

#include <deque>
#include <set>

#include "schemas/protobuf/protobuf.hpp"

namespace braid::schemas::protobuf {
namespace {

using FieldType = pb::FieldDescriptor;

/// Types of one family are read as each other.
FieldType::Type family_of(const pb::FieldDescriptor& field) {
  switch (field.type()) {
    case FieldType::TYPE_INT32:
    case FieldType::TYPE_UINT32:
    case FieldType::TYPE_UINT64:
    case FieldType::TYPE_BOOL:
    case FieldType::TYPE_ENUM:
      return FieldType::TYPE_INT64;
    case FieldType::TYPE_SINT32:
      return FieldType::TYPE_SINT64;
    case FieldType::TYPE_SFIXED32:
      return FieldType::TYPE_FIXED32;
    case FieldType::TYPE_SFIXED64:
      return FieldType::TYPE_FIXED64;
    case FieldType::TYPE_STRING:
      return FieldType::TYPE_BYTES;
    default:
      return field.type();
  }
}

/// Without its package.
std::string local_name(const pb::Descriptor& message) {
  const std::string& package = message.file()->package();
  return message.full_name().substr(package.empty() ? 0 : package.size() + 1);
}

std::string type_of(const pb::FieldDescriptor& field) {
  return in_quotes(field.is_map()         ? "map"
                   : field.message_type() ? local_name(*field.message_type())
                                          : field.type_name());
}

class Evolution {
 public:
  explicit Evolution(Work& work) : work_(work) {}

  Breaks check(const pb::FileDescriptor& writer, const pb::FileDescriptor& reader) {
    if (writer.package() != reader.package())
      report(
          "PACKAGE_CHANGED", "",
          "the writer's package is " + in_quotes(writer.package()) + ", the reader's " + in_quotes(reader.package()));
    for (int i = 0; i < writer.message_type_count(); ++i)
      pair_up(*writer.message_type(i), reader.FindMessageTypeByName(writer.message_type(i)->name()));
    // One after the other, since types may lead on and on.
    for (; !waiting_.empty(); waiting_.pop_front()) check_message(*waiting_.front().first, *waiting_.front().second);
    return std::move(breaks_);
  }

 private:
  void report(const char* kind, const std::string& path, std::string what) {
    if (breaks_.size() < kMaxBreaks) breaks_.push_back({kind, "#/" + path, std::move(what)});
  }
  void report(const char* kind, const pb::FieldDescriptor& field, std::string what) {
    report(kind, local_name(*field.containing_type()) + '/' + field.name(), std::move(what));
  }

  void pair_up(const pb::Descriptor& writer, const pb::Descriptor* reader) {
    if (!reader) return report("MESSAGE_REMOVED", local_name(writer), "the reader has no such message");
    if (&writer != reader && seen_.emplace(&writer, reader).second) waiting_.emplace_back(&writer, reader);
  }

  void check_message(const pb::Descriptor& writer, const pb::Descriptor& reader) {
    work_.spend(10 *
                static_cast<std::size_t>(1 + writer.field_count() + reader.field_count() + writer.nested_type_count()));
    for (int i = 0; i < writer.nested_type_count(); ++i)
      if (const pb::Descriptor& nested = *writer.nested_type(i); !nested.map_key())
        pair_up(nested, reader.FindNestedTypeByName(nested.name()));
    for (int i = 0; i < writer.field_count(); ++i) {
      const pb::FieldDescriptor& written = *writer.field(i);
      if (const auto* read = reader.FindFieldByNumber(written.number()))
        check_field(written, *read);
      else if (written.is_required())
        report("REQUIRED_FIELD_REMOVED", written, "the writer requires it, the reader has no field of its number");
    }
    for (int i = 0; i < reader.field_count(); ++i)
      if (const pb::FieldDescriptor& read = *reader.field(i);
          read.is_required() && !writer.FindFieldByNumber(read.number()))
        report("REQUIRED_FIELD_ADDED", read, "the reader requires it, the writer has no field of its number");
    for (int i = 0; i < writer.real_oneof_decl_count(); ++i) check_lost_choices(*writer.oneof_decl(i), reader);
    for (int i = 0; i < reader.real_oneof_decl_count(); ++i) check_new_choice(writer, *reader.oneof_decl(i));
  }

  void check_field(const pb::FieldDescriptor& written, const pb::FieldDescriptor& read) {
    const auto differs = [&](const char* kind) {
      report(kind, read, "the writer's " + type_of(written) + " cannot be read as " + type_of(read));
    };
    const pb::Descriptor *from = written.message_type(), *to = read.message_type();
    if (!from != !to || written.is_map() != read.is_map()) return differs("FIELD_KIND_CHANGED");
    if (family_of(written) != family_of(read)) return differs("FIELD_SCALAR_KIND_CHANGED");
    if (from && !read.is_map() && local_name(*from) != local_name(*to)) return differs("FIELD_NAMED_TYPE_CHANGED");
    if (from) pair_up(*from, to);
    if (written.is_packable() && !read.is_repeated())
      report("FIELD_NUMERIC_LABEL_CHANGED", read, "the writer may pack several numbers, the reader takes one");
    else if (read.is_required() && !written.is_required())
      report("REQUIRED_FIELD_ADDED", read, "only the reader requires it");
  }

  /// A reader that lacks one choice cannot tell it from none; one that lacks the whole oneof does not ask.
  void check_lost_choices(const pb::OneofDescriptor& oneof, const pb::Descriptor& reader) {
    std::vector<const pb::FieldDescriptor*> lost;
    for (int i = 0; i < oneof.field_count(); ++i)
      if (!reader.FindFieldByNumber(oneof.field(i)->number())) lost.push_back(oneof.field(i));
    if (std::ssize(lost) == oneof.field_count() && !reader.FindOneofByName(oneof.name())) return;
    for (const auto* field : lost)
      report("ONEOF_FIELD_REMOVED", *field, "the reader lacks this choice of " + in_quotes(oneof.name()));
  }

  /// Of fields that the writer may set together, the reader would keep one.
  void check_new_choice(const pb::Descriptor& writer, const pb::OneofDescriptor& oneof) {
    std::set<const pb::OneofDescriptor*> oneofs;
    std::size_t free_fields = 0;
    for (int i = 0; i < oneof.field_count(); ++i) {
      const auto* written = writer.FindFieldByNumber(oneof.field(i)->number());
      if (written && written->real_containing_oneof())
        oneofs.insert(written->real_containing_oneof());
      else if (written)
        ++free_fields;
    }
    if (oneofs.size() + free_fields > 1)
      report(free_fields > 1 ? "MULTIPLE_FIELDS_MOVED_TO_ONEOF" : "FIELD_MOVED_TO_EXISTING_ONEOF",
             local_name(*oneof.containing_type()) + '/' + oneof.name(), "the writer may set several of its fields");
  }

  using Pair = std::pair<const pb::Descriptor*, const pb::Descriptor*>;
  Work& work_;
  std::set<Pair> seen_;
  std::deque<Pair> waiting_;
  Breaks breaks_;
};

}  // namespace

Breaks compare(const pb::FileDescriptor& writer, const pb::FileDescriptor& reader, Work& work) {
  return Evolution(work).check(writer, reader);
}

}  // namespace braid::schemas::protobuf
