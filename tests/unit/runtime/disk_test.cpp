// Braid, Apache-2.0.
//
// The real disk: files of a temporary directory.
#include "persistence/disk.hpp"

#include <fcntl.h>
#include <sys/inotify.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <set>

#include "runtime/uv/uv_disk.hpp"
#include "unit/runtime/support.hpp"

using namespace braid;
using namespace braid::test;

namespace {

struct DiskTest {
  NodeRuntime runtime{options(1)};
  std::string root;
  DiskTest() {
    char name[] = "/tmp/braid-disk-XXXXXX";
    root = ::mkdtemp(name);
    runtime.start();
  }
  ~DiskTest() {
    runtime.stop();
    std::filesystem::remove_all(root);
  }
  Disk& disk() { return runtime.loop(0).disk(); }

  /// Makes a call with a callback on the loop and waits for what it answers.
  template <class Answer>
  Answer wait(const std::function<void(std::function<void(Answer)>)>& call) {
    Inbox<std::shared_ptr<Answer>> answers;
    runtime.run_on(0, [&] {
      const auto returned = std::make_shared<bool>(false);
      call([&answers, returned, on_loop = &runtime.loop(0)](Answer answer) {
        CHECK(*returned);
        CHECK(on_loop->is_current());
        answers.put(std::make_shared<Answer>(std::move(answer)));
      });
      *returned = true;
    });
    auto answer = answers.take();
    REQUIRE(answer);
    return std::move(**answer);
  }
  Outcome<IoError> write(File& file, std::uint64_t position, std::vector<Bytes> chunks) {
    return wait<Outcome<IoError>>([&](auto done) { file.write(position, chunks, done); });
  }
};

int times_open(const std::string& path) {
  int times = 0;
  std::error_code gone;
  for (const auto& each : std::filesystem::directory_iterator("/proc/self/fd"))
    times += std::filesystem::read_symlink(each, gone) == path;
  return times;
}

mode_t mode_of(const std::string& path) {
  struct stat status {};
  ::stat(path.c_str(), &status);
  return status.st_mode & 0777;
}

}  // namespace

TEST_CASE_METHOD(DiskTest, "What is written in many chunks is read back, and files are private") {
  REQUIRE(disk().make_directories(root + "/a/b/c"));
  REQUIRE(disk().make_directories(root + "/a/b/c"));
  CHECK(mode_of(root + "/a/b") == 0700);
  auto created = wait<IoResult<std::shared_ptr<File>>>([&](auto done) { disk().create(root + "/a/b/c/file", done); });
  REQUIRE(created);
  const auto file = *created;
  CHECK(mode_of(root + "/a/b/c/file") == 0600);

  // More chunks than one system call takes, empty ones among them.
  std::vector<Bytes> chunks;
  std::string expected;
  for (int i = 0; i < 3000; ++i) {
    const std::string text =
        i % 7 == 0 ? "" : std::string(static_cast<std::size_t>(i % 50), static_cast<char>('a' + i % 26));
    expected += text;
    chunks.push_back(Bytes::copy(text));
  }
  REQUIRE(write(*file, 100, chunks));
  REQUIRE(write(*file, 0, {}));
  REQUIRE(wait<Outcome<IoError>>([&](auto done) { file->sync(done); }));
  const auto size = file->size_now();
  REQUIRE(size);
  CHECK(*size == 100 + expected.size());
  auto read = wait<IoResult<Bytes>>([&](auto done) { file->read(100, expected.size(), done); });
  REQUIRE(read);
  CHECK(read->view() == expected);
  read = wait<IoResult<Bytes>>([&](auto done) { file->read(101, expected.size(), done); });
  REQUIRE_FALSE(read);
  CHECK(read.error().code == IoErrc::too_short);
  const auto part = file->read_now(101, expected.size());
  REQUIRE(part);
  CHECK(part->view() == expected.substr(1));
  CHECK(file->read_now(1'000'000, 10)->empty());
}

TEST_CASE_METHOD(DiskTest, "Blocking calls and errors") {
  auto file = disk().open(root + "/one", Disk::Open::create_new);
  REQUIRE(file);
  REQUIRE((*file)->write_now(0, Bytes::copy("hello")));
  REQUIRE((*file)->truncate_now(4));
  REQUIRE((*file)->sync_now());
  CHECK((*file)->read_now(0, 100)->view() == "hell");

  const auto again = disk().open(root + "/one", Disk::Open::create_new);
  REQUIRE_FALSE(again);
  CHECK(again.error().system_error == EEXIST);
  CHECK(again.error().what == "creating " + root + "/one: File exists");
  CHECK(disk().open(root + "/none", Disk::Open::existing).error().code == IoErrc::not_found);
  CHECK(disk().list(root + "/none").error().code == IoErrc::not_found);
  CHECK(disk().make_directories(root + "/one/two").error().code == IoErrc::failed);

  REQUIRE(disk().open(root + "/zero", Disk::Open::create_new));
  REQUIRE(disk().make_directories(root + "/directory"));
  CHECK(*disk().list(root) == std::vector<std::string>{"one", "zero"});
  REQUIRE(disk().rename(root + "/zero", root + "/one"));
  REQUIRE(disk().sync_directory(root));
  CHECK((*disk().open(root + "/one", Disk::Open::existing))->size_now().value() == 0);
  REQUIRE(disk().remove(root + "/one"));
  CHECK(disk().remove(root + "/one").error().code == IoErrc::not_found);
  CHECK(disk().list(root)->empty());
}

TEST_CASE_METHOD(DiskTest, "A blocking read outlasts a moment in which the system fails it") {
  const std::string path = root + "/one";
  const auto file = disk().open(path, Disk::Open::create_new);
  REQUIRE(file);
  REQUIRE((*file)->write_now(0, Bytes::copy("hello")));
  int number = -1;
  std::error_code gone;
  for (const auto& each : std::filesystem::directory_iterator("/proc/self/fd"))
    if (std::filesystem::read_symlink(each, gone) == path) number = std::stoi(each.path().filename().string());
  // Its descriptor is one that cannot read, until the loop puts the first one back.
  const int sound = ::dup(number), blind = ::open(path.c_str(), O_WRONLY | O_CLOEXEC);
  REQUIRE(::dup2(blind, number) == number);
  std::promise<int> restored;
  auto is_restored = restored.get_future();
  runtime.run_on(0, [&] { runtime.loop(0).after(200, [&] { restored.set_value(::dup2(sound, number)); }); });
  const auto read = (*file)->read_now(0, 100);
  CHECK(is_restored.get() == number);
  ::close(sound);
  ::close(blind);
  REQUIRE(read);
  CHECK(read->view() == "hello");
}

TEST_CASE_METHOD(DiskTest, "The parent of a new directory is opened to be synced, and that of an old one is not") {
  // A sync itself leaves no trace.
  const int watcher = ::inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
  REQUIRE(watcher >= 0);
  REQUIRE(::inotify_add_watch(watcher, root.c_str(), IN_OPEN) >= 0);
  char event[sizeof(inotify_event)];
  REQUIRE(disk().make_directories(root + "/new"));
  CHECK(::read(watcher, event, sizeof event) > 0);  // one about a child would not fit: it has a name
  REQUIRE(disk().make_directories(root + "/new"));
  CHECK(::read(watcher, event, sizeof event) < 0);
  ::close(watcher);
}

TEST_CASE_METHOD(DiskTest, "Files are renamed and removed off the loop") {
  REQUIRE(disk().open(root + "/new", Disk::Open::create_new));
  REQUIRE(wait<Outcome<IoError>>([&](auto done) { disk().rename_later(root + "/new", root + "/current", done); }));
  CHECK(*disk().list(root) == std::vector<std::string>{"current"});
  REQUIRE(wait<Outcome<IoError>>([&](auto done) { disk().remove_later(root + "/current", done); }));
  const auto gone = wait<Outcome<IoError>>([&](auto done) { disk().remove_later(root + "/current", done); });
  REQUIRE_FALSE(gone);
  CHECK(gone.error().code == IoErrc::not_found);
  const auto nowhere =
      wait<IoResult<std::shared_ptr<File>>>([&](auto done) { disk().create(root + "/none/file", done); });
  REQUIRE_FALSE(nowhere);
  CHECK(nowhere.error().code == IoErrc::not_found);
}

TEST_CASE_METHOD(DiskTest, "The volume of a path is measured off the loop") {
  const auto volume = wait<IoResult<VolumeSize>>([&](auto done) { disk().measure_volume(root, done); });
  REQUIRE(volume);
  CHECK(volume->total_bytes >= volume->usable_bytes);
  CHECK(volume->total_bytes > 0);
  const auto nowhere = wait<IoResult<VolumeSize>>([&](auto done) { disk().measure_volume(root + "/none", done); });
  REQUIRE_FALSE(nowhere);
  CHECK_FALSE(nowhere.error().what.empty());
}

TEST_CASE_METHOD(DiskTest, "A file that may not grow fails the write as a full disk does") {
  auto file = disk().open(root + "/small", Disk::Open::create_new);
  REQUIRE(file);
  rlimit before{};
  ::getrlimit(RLIMIT_FSIZE, &before);
  rlimit small = before;
  small.rlim_cur = 5000;
  const auto old = std::signal(SIGXFSZ, SIG_IGN);
  ::setrlimit(RLIMIT_FSIZE, &small);
  const auto outcome = write(**file, 0, {Bytes::copy(std::string(4000, 'a')), Bytes::copy(std::string(4000, 'b'))});
  ::setrlimit(RLIMIT_FSIZE, &before);
  std::signal(SIGXFSZ, old);
  REQUIRE_FALSE(outcome);
  CHECK(outcome.error().code == IoErrc::no_space);
}

TEST_CASE_METHOD(DiskTest, "Work that is under way when the runtime stops is finished and not answered") {
  auto file = disk().open(root + "/last", Disk::Open::create_new);
  REQUIRE(file);
  bool answered = false;
  runtime.run_on(0, [&] {
    (*file)->write(0, {Bytes::copy("written")}, [&](Outcome<IoError>) { answered = true; });
    // The loop ends before the completion can be looked at.
    runtime.loop(0).post([] {});
  });
  runtime.stop();
  if (!answered) CHECK((*file)->read_now(0, 100)->view() == "written");
}

TEST_CASE_METHOD(DiskTest, "Writes and syncs do not wait behind other work that is done beside the loop") {
  const auto file = disk().open(root + "/file", Disk::Open::create_new);
  REQUIRE(file);
  std::promise<void> over;  // when it is destroyed
  runtime.run_on(0, [&, until = over.get_future().share()] {
    for (int i = 0; i < 2000; ++i) runtime.loop(0).offload([until] { until.wait(); }, nullptr);
  });
  CHECK(write(**file, 0, {Bytes::copy("kept")}));
  CHECK(wait<Outcome<IoError>>([&](auto done) { (*file)->sync(done); }));
}

TEST_CASE_METHOD(DiskTest, "Other work of the pool does not wait for all reads that were asked for") {
  constexpr int reads = 1000;
  auto file = *disk().open(root + "/file", Disk::Open::create_new);
  REQUIRE(file->write_now(0, Bytes::copy("old")));
  std::promise<void> other_work;
  Inbox<bool> was_later;
  runtime.run_on(0, [&] {
    for (int i = 0; i < reads; ++i)
      file->read(0, 3, [&](const IoResult<Bytes>& read) { was_later.put(read && read->view() == "new"); });
    auto other_is_done = other_work.get_future();
    runtime.loop(0).offload([&] { other_work.set_value(); }, nullptr);
    other_is_done.wait();
    (void)file->write_now(0, Bytes::copy("new"));
  });
  int later = 0;
  for (int i = 0; i < reads; ++i) later += was_later.take() == true ? 1 : 0;
  CHECK(later > reads / 2);
  runtime.run_on(0, [&] { file.reset(); });
}

TEST_CASE_METHOD(DiskTest, "A file is closed beside the loop, whoever had it last") {
  const bool is_read = GENERATE(false, true);
  auto file = *disk().open(root + "/file", Disk::Open::create_new);
  const auto is_open = [&] { return times_open(root + "/file") > 0; };
  std::promise<void> may_work;
  Inbox<bool> was_open;
  const auto occupy_pool_and_look = [&, until = may_work.get_future().share()] {
    for (int i = 0; i < 2000; ++i) runtime.loop(0).offload([until] { until.wait(); }, nullptr);
    // The first two that are closed get spare threads.
    for (const char* other : {"/one", "/two"}) disk().open(root + other, Disk::Open::create_new)->reset();
    runtime.loop(0).post([&] {
      was_open.put(is_open());
      may_work.set_value();
      for (int i = 0; i < 5000 && is_open(); ++i) ::usleep(1000);  // the loop does nothing meanwhile
      was_open.put(is_open());
    });
  };
  runtime.run_on(0, [&] {
    is_read ? file->read(0, 0, [&](const auto&) { occupy_pool_and_look(); }) : occupy_pool_and_look();
    file.reset();
  });
  CHECK(was_open.take() == true);
  CHECK(was_open.take() == false);
}

TEST_CASE_METHOD(DiskTest, "A large file that was removed is freed in steps, unless somebody still has it") {
  constexpr off_t whole = 400 << 20;
  const std::string path = root + "/large", other = GENERATE("nobody", "a link", "a reader");
  auto file = *disk().open(path, Disk::Open::create_new);
  REQUIRE(file->truncate_now(whole));
  if (other == "a link") REQUIRE(::link(path.c_str(), (root + "/link").c_str()) == 0);
  const int watcher = ::open(path.c_str(), other == "a reader" ? O_RDONLY : O_PATH);  // which is no opening
  REQUIRE(disk().remove(path));
  std::set<off_t> sizes;
  const auto look = [&] {
    struct stat status {};
    REQUIRE(::fstat(watcher, &status) == 0);
    sizes.insert(status.st_size);
  };
  runtime.run_on(0, [&] { file.reset(); });
  for (int i = 0; i < 20000 && times_open(path + " (deleted)") > 1; ++i, ::usleep(1000)) look();
  look();
  CHECK(times_open(path + " (deleted)") == 1);
  ::close(watcher);
  if (other == "nobody")
    CHECK((sizes.contains(0) && sizes.size() > 3));
  else
    CHECK(sizes == std::set{whole});
}

TEST_CASE_METHOD(DiskTest, "More writes at once than a loop has threads for are all done") {
  const auto file = disk().open(root + "/file", Disk::Open::create_new);
  REQUIRE(file);
  Inbox<bool> answers;
  runtime.run_on(0, [&] {
    for (std::uint64_t i = 0; i < 50; ++i)
      (*file)->write(i, {Bytes::copy("x")}, [&](Outcome<IoError> written) { answers.put(written.has_value()); });
  });
  for (int i = 0; i < 50; ++i) REQUIRE(answers.take() == true);
  CHECK((*file)->read_now(0, 100)->str() == std::string(50, 'x'));
}

TEST_CASE_METHOD(DiskTest, "A read passes for one that hangs only while a thread is at it") {
  const auto oldest = [&] {
    std::uint64_t number = 0;
    runtime.run_on(0, [&] { number = disk().oldest_read(); });
    return number;
  };
  std::promise<void> may_begin, may_end;
  Inbox<bool> steps;
  runtime.run_on(0, [&, until = may_begin.get_future().share()] {
    for (int i = 0; i < 2000; ++i) runtime.loop(0).offload([until] { until.wait(); }, nullptr);
    for (int spare = 0; spare < 2; ++spare) static_cast<UvDisk&>(disk()).offload_read([] {}, [&] { steps.put(false); });
    static_cast<UvDisk&>(disk()).offload_read([&] { steps.put(true), may_end.get_future().wait(); },
                                              [&] { steps.put(true); });
  });
  for (int spare = 0; spare < 2; ++spare) CHECK(steps.take() == false);
  CHECK(oldest() == 0);  // clients can keep the pool busy
  may_begin.set_value();
  CHECK(steps.take() == true);
  CHECK(oldest() != 0);
  may_end.set_value();
  CHECK(steps.take() == true);
  CHECK(oldest() == 0);
}
