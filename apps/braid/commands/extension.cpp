// Braid, Apache-2.0.
//
// `braid extension ...`
#include <filesystem>
#include <fstream>
#include <system_error>

#include "apps/braid/commands.hpp"
#include "apps/braid/extension_template.hpp"

namespace braid::cli {
namespace {

void restart_extension(Call& call, const std::string& action) {
  const Json answer = call.ask("POST", "/api/v1/extensions/" + escape_path(call.operands[0]) + '/' + action);
  call.say(answer, action + "ed extension " + call.operands[0]);
}

std::string with_replaced(std::string text, std::string_view word, const std::string& replacement) {
  for (std::size_t at = 0; (at = text.find(word, at)) != std::string::npos; at += replacement.size())
    text.replace(at, word.size(), replacement);
  return text;
}

/// The headers lie beside the program's folder in a package, and further up in a source checkout.
std::filesystem::path find_include_folder(const std::filesystem::path& program) {
  std::error_code ignored;
  for (auto folder = program; folder.has_relative_path();) {
    folder = folder.parent_path();
    if (std::filesystem::exists(folder / "include/braid/extension.hpp", ignored)) return folder / "include";
  }
  return "/usr/include";
}

}  // namespace

void extension_list(Call& call) {
  const Json answer = call.ask("GET", "/api/v1/extensions");
  call.show_list(answer, answer.items("extensions"), {"name", "state", "runs", "from", "about", "why"});
}

void extension_restart(Call& call) {
  restart_extension(call, "restart");
}

void extension_reload(Call& call) {
  restart_extension(call, "reload");
}

void extension_new(Call& call) {
  const std::string& name = call.operands[0];
  if (name.empty() || name.size() > 64 || name.front() < 'a' ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != std::string::npos)
    fail_usage("NAME: expected up to 64 lowercase letters, digits and '_', beginning with a letter");
  std::error_code error;
  const std::filesystem::path program = std::filesystem::read_symlink("/proc/self/exe", error);
  if (!std::filesystem::create_directory(name, error))
    fail("cannot create the folder '" + name + "': " + (error ? error.message() : "it exists"));
  for (const TemplateFile& file : extension_template()) {
    std::string text = with_replaced(std::string(file.text), "// Braid, Apache-2.0.\n//\n", "");
    text = with_replaced(std::move(text), "my_extension", name);
    text = with_replaced(std::move(text), "@BRAID@", program);
    text = with_replaced(std::move(text), "@INCLUDE@", find_include_folder(program));
    const std::string path = name + '/' + with_replaced(std::string(file.name), "my_extension", name);
    if (!(std::ofstream(path) << text << std::flush)) fail("cannot write '" + path + "'");
  }
  call.out << "created " << name << "/; build and test it with: make -C " << name << " test\n";
}

}  // namespace braid::cli
