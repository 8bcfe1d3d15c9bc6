// Braid, Apache-2.0.
#include "connect/files/presets.hpp"
#include "connect/files/folder.hpp"

namespace braid::connect {

std::vector<Preset> files_presets() {
  std::vector<Preset> presets;
  const auto add = [&](std::string_view name, std::string_view about, const Driver& driver,
                       decltype(Preset::usual) usual, std::string_view read_by) {
    presets.push_back({name, about, &driver, std::move(usual), {}, Preset::Tried::itself, read_by});
  };
  add("file", "Rotated files, a line for each message", files::file_driver(), {{"format", "text"}}, "a directory");
  add("jsonl", "Rotated files of JSON lines", files::file_driver(), {}, "a directory, read by DuckDB");
  add("csv", "Rotated files of CSV", files::file_driver(), {{"format", "csv"}}, "a directory, read by DuckDB");
  add("parquet-file", "Parquet in a directory", files::file_driver(),
      {{"format", "parquet"},
       {"compression", "snappy"},
       {"batch.count", "100000"},
       {"batch.bytes", "16MiB"},
       {"batch.time", "1m"}},
      "a directory, read by DuckDB");
  add("sqlite", "Rows in an SQLite file", files::sqlite_driver(), {}, "SQLite");
  add("sftp", "Files on an SFTP server", files::sftp_driver(),
      {{"batch.count", "100000"}, {"batch.bytes", "16MiB"}, {"batch.time", "1m"}, {"timeout", "2m"}},
      "AsyncSSH's server");
  add("file-source", "The lines of files, as they grow and are rotated", files::tail_driver(), {}, "a directory");
  return presets;
}

}  // namespace braid::connect
