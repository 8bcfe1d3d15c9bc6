// Braid, Apache-2.0.
#include "apps/braid/ask.hpp"

#include <fstream>
#include <iostream>

#include "apps/braid/exit_codes.hpp"
#include "apps/braid/output.hpp"

namespace braid {

int complain(std::ostream& err, const ClientError& error) {
  err << "braid: " << error.text << '\n';
  return error.exit_code;
}

Result<std::string, ClientError> read_input(const std::string& file) {
  constexpr std::size_t most_bytes = 16 << 20;
  std::ifstream named;
  if (file != "-") named.open(file, std::ios::binary);
  std::istream& in = file == "-" ? std::cin : named;
  std::string text;
  for (char part[4096]; text.size() <= most_bytes && in.read(part, sizeof part).gcount() > 0;)
    text.append(part, static_cast<std::size_t>(in.gcount()));
  if (!in.eof())
    return Unexpected{ClientError{exit_code::error, "'" + file + "' cannot be read, or is larger than 16MiB"}};
  return text;
}

std::string text_of(const Json& object, std::string_view name) {
  const auto* member = object.find(name);
  if (!member) return "";
  const auto* text = member->get<std::string>();
  return text ? *text : to_json(*member);
}

std::string pairs_of(const Json& object, std::string_view name) {
  std::string list;
  const auto* inner = object.find(name);
  const auto* members = inner ? inner->get<Json::Object>() : nullptr;
  if (members)
    for (const auto& member : *members)
      list += (list.empty() ? "" : " ") + member.first + "=" + text_of(*inner, member.first);
  return list;
}

int ask_and_print(const Arguments& arguments, const std::string& method, const std::string& path,
                  const std::string& body, std::ostream& out, std::ostream& err, const PrintTable& print) {
  const auto client = AdminClient::to(arguments.broker, arguments.tls);
  if (!client) return complain(err, client.error());
  const auto answer = client->request(method, path, body);
  if (!answer) return complain(err, answer.error());
  if (arguments.output == OutputForm::table)
    print(*answer);
  else
    print_json(out, arguments.output, *answer);
  return exit_code::ok;
}

}  // namespace braid
