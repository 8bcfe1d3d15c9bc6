// Braid, Apache-2.0.
#include "apps/braid/password_prompt.hpp"

#include <termios.h>
#include <unistd.h>

#include <csignal>
#include <iostream>

#include "apps/braid/exit_codes.hpp"
#include "model/utf8.hpp"

namespace braid::cli {
namespace {

termios usual_mode;

/// Ctrl-C must not leave the terminal without its echo.
void restore_and_end(int signal) {
  ::tcsetattr(STDIN_FILENO, TCSANOW, &usual_mode);
  ::_exit(128 + signal);
}

std::string read_unseen(std::ostream& prompts, const std::string& prompt) {
  if (::tcgetattr(STDIN_FILENO, &usual_mode) != 0) fail("the terminal cannot hide a password; use --password-file");
  termios quiet = usual_mode;
  quiet.c_lflag &= ~static_cast<tcflag_t>(ECHO);
  const auto usual_handler = std::signal(SIGINT, restore_and_end);
  ::tcsetattr(STDIN_FILENO, TCSANOW, &quiet);
  prompts << prompt << std::flush;
  std::string line;
  std::getline(std::cin, line);
  ::tcsetattr(STDIN_FILENO, TCSANOW, &usual_mode);
  static_cast<void>(std::signal(SIGINT, usual_handler));
  prompts << '\n';
  return line;
}

}  // namespace

std::string prompt_for_new_password(std::ostream& prompts, const std::string& user) {
  std::string password = read_unseen(prompts, "Password for " + user + ": ");
  if (password.empty() || !is_mqtt_utf8(password)) fail("the password is empty or not valid UTF-8; nothing was done");
  if (read_unseen(prompts, "Repeat the password: ") != password) fail("the passwords differ; nothing was done");
  return password;
}

}  // namespace braid::cli
