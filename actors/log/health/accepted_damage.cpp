// Braid, Apache-2.0.
#include "actors/log/health/accepted_damage.hpp"

#include <sstream>

namespace braid {

std::vector<std::string> load_accepted_damage(Disk& disk, const std::string& path) {
  std::vector<std::string> places;
  const auto file = disk.open(path, Disk::Open::existing);
  if (!file) return places;
  const auto size = (*file)->size_now();
  if (!size) return places;
  const auto bytes = (*file)->read_now(0, *size);
  if (!bytes) return places;
  std::istringstream lines(bytes->str());
  for (std::string place; std::getline(lines, place);) places.push_back(place);
  return places;
}

void save_accepted_damage(Disk& disk, const std::string& path, const std::vector<std::string>& places, IoDone done) {
  std::string text;
  for (const std::string& place : places) text += place + '\n';
  const std::string fresh = path + ".new";
  // One that a crash left behind is in the way of `create`; that there is none is the usual case.
  disk.remove_later(fresh, [&disk, path, fresh, content = Bytes::copy(text), done](const Outcome<IoError>&) {
    disk.create(fresh, [&disk, path, fresh, content, done](const IoResult<std::shared_ptr<File>>& made) {
      if (!made) return done(Unexpected{made.error()});
      const std::shared_ptr<File> file = *made;
      file->write(0, {content}, [&disk, path, fresh, file, done](const Outcome<IoError>& written) {
        if (!written) return done(written);
        file->sync([&disk, path, fresh, file, done](const Outcome<IoError>& synced) {
          if (!synced) return done(synced);
          disk.rename_later(fresh, path, done);
        });
      });
    });
  });
}

}  // namespace braid
