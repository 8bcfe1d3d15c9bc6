// Braid, Apache-2.0.
//
// Protobuf's schemas come as the text of a .proto file, or as a FileDescriptorProto in base64. libprotobuf reads and
// checks both; it was written for files that one trusts, so what would take it long is counted first.
#pragma once

#include "schemas/payload.hpp"

namespace google::protobuf {
class FileDescriptor;
class FileDescriptorProto;
}  // namespace google::protobuf

namespace braid::schemas::protobuf {

namespace pb = google::protobuf;

std::unique_ptr<Schema> parse(std::string_view text, std::span<const Import> imports, Work& work);
/// Of what `parse` has made.
const pb::FileDescriptor& file_of(const Schema& schema);
std::unique_ptr<PayloadReader> compile(std::string_view text, std::span<const Import> imports, Work& work);
Breaks compare(const pb::FileDescriptor& writer, const pb::FileDescriptor& reader, Work& work);

/// The syntax of either form, within the limits. True when it was base64.
bool read_file(std::string_view text, pb::FileDescriptorProto& file, Work& work);

/// The text of a file that may be imported without a reference, beyond those that libprotobuf has; or an empty one.
std::string well_known_file(std::string_view name);

}  // namespace braid::schemas::protobuf
