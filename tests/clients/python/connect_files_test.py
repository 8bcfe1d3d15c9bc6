# Braid, Apache-2.0.
#
# Files that connectors write, as DuckDB and SQLite read them; files that they follow; and where they may not go.
import contextlib
import csv
import ctypes
import json
import os
import resource
import sqlite3
import subprocess
import sys
import types

from connect_case import free_port, reading
from connect_web_case import WebCase, query


class FilesCase(WebCase):
    def begin(self, **options):
        self.root = self.scratch()
        self.out = self.root / "out"
        self.out.mkdir()
        super().begin(f"extensions.connect.files={self.root}", **options)

    def numbers(self, preset):
        if preset == "file":
            return [int(line.split()[1]) for each in sorted(self.out.rglob("file+*.txt")) for line in each.read_text().splitlines()]
        if preset == "sqlite":
            with contextlib.closing(sqlite3.connect(self.out / "plant.db")) as database:
                return [n for n, in database.execute("SELECT n FROM readings")]
        ending = {"jsonl": "jsonl.gz", "csv": "csv", "parquet-file": "parquet"}[preset]
        return [n for n, in query(f"SELECT n FROM '{self.out}/**/{preset}+*.{ending}'")]


class Sinks(FilesCase):
    PRESETS = ("file", "jsonl", "csv", "parquet-file", "sqlite")

    def test_each_message_is_there_once_when_the_broker_was_killed(self):
        self.begin(partitions=2)
        more = {"file": {"rotate": "4KiB"}, "csv": {"path": "${payload.n mod 2}", "rotate": "20KiB"}}
        count = self.kill_the_broker([self.run_example(each, **more.get(each, {}), **{"batch.count": 200}) for each in self.PRESETS])
        for each in self.PRESETS:
            self.assertEqual(sorted(self.numbers(each)), list(range(count)), each)
        sizes = [each.stat().st_size for each in sorted(self.out.rglob("file+sensors+0+*"))]
        self.assertTrue(len(sizes) > 1 and all(4096 <= size < 9000 for size in sizes[:-1]), sizes)

    def test_each_message_is_there_once_when_the_directory_was_away(self):
        self.begin(partitions=2)
        names = [self.run_example(each) for each in self.PRESETS]
        def vanish():
            self.out.rename(self.root / "away")
            self.wait_for("file", lambda status: "does not exist" in status["error"])
        volume = types.SimpleNamespace(kill=vanish, start=lambda: (self.root / "away").rename(self.out))
        count = self.kill_the_target("file", "sensors", volume, lambda: self.numbers("file"), once=True)
        for each in names:
            self.drained(each)
            self.assertEqual(sorted(self.numbers(each)), list(range(count)), each)

    def test_what_is_read_again_into_another_folder_stays_in_the_first(self):
        self.begin()
        self.produce("sensors", map(reading, range(50)))
        self.drained(self.example("file", path="first"))
        self.http("POST", f"/ext/connect/v1/connectors/{self.example('file', path='second')}/reset", {"to": "earliest"})
        self.drained("file")
        self.assertEqual(self.numbers("file"), 2 * list(range(50)))

    def test_a_batch_that_was_written_in_half_is_taken_back(self):
        """A limit on the size of files stands for the full disk. The file begins far beyond the broker's own."""
        self.begin()
        file, limit = self.out / "file+sensors+0+00000001.txt", 1 << 33
        with open(file, "wb") as sparse:
            sparse.truncate(limit - 100)
        resource.prlimit(self.broker.process.pid, resource.RLIMIT_FSIZE, (limit, resource.RLIM_INFINITY))
        self.produce("sensors", map(reading, range(50)))
        name = self.example("file", path="", rotate="1TiB", **{"retry.most": "100ms"})
        self.wait_for(name, lambda status: "too large" in status["error"])
        resource.prlimit(self.broker.process.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY,) * 2)
        self.drained(name)
        with open(file) as written:
            written.seek(limit - 100)
            self.assertEqual(written.read(), "".join(f"device-{n % 16} {n} {n}\n" for n in range(50)))

    def test_a_replay_of_several_topics_that_is_begun_again_repeats_nothing(self):
        self.begin()
        sink = {"name": "out", "type": "file", "from.topics": "a,b,c", "directory": "out", "batch.time": "10ms"}
        self.apply(sink | {"transform": "${1 div 0}"})
        for topic in "abc":
            self.topic(topic)
        for n, topic in enumerate("abac"):
            self.produce(topic, [str(n)])
            self.dead_letters("out", n + 1)
        (self.out / "c").touch()  # in the way of the batch's last folder
        self.apply(sink | {"batch.time": "1h"})
        self.braid("connect", "replay", "out")
        self.wait_for("out", lambda status: status["error"])
        self.braid("connect", "pause", "out")
        (self.out / "c").unlink()
        self.braid("connect", "resume", "out")
        self.drained("out")
        self.assertEqual([each.read_text().split() for each in sorted(self.out.rglob("*.txt"))], [["0", "2"], ["1"], ["3"]])

    def test_a_shorter_batch_replaces_a_file_whose_first_message_was_refused(self):
        self.begin()
        self.produce("sensors", [("a", "no JSON"), ("a", '{"n": 1}'), ("b", '{"n": 2}')])
        (self.out / "b").touch()  # in the way of the batch's last folder
        sink = {"name": "out", "type": "parquet-file", "from.topics": "sensors", "directory": "out", "path": "${key}"}
        self.wait_for(self.apply(sink | {"batch.count": 3}), lambda status: status["error"])
        self.apply(sink | {"batch.count": 1})
        (self.out / "b").unlink()
        self.drained("out")
        self.assertEqual(query(f"SELECT n FROM '{self.out}/*/*.parquet' ORDER BY n"), [(1,), (2,)])

    def test_a_try_that_stood_still_with_its_file_open_spoils_nothing_when_it_goes_on(self):
        self.begin(readings=40)
        (obstacle := self.out / f"parquet-file+sensors+0+{0:019}.parquet").mkdir()
        libc, IN_CREATE = ctypes.CDLL(None), 0x100
        events = self.enterContext(open(libc.inotify_init1(os.O_NONBLOCK), "rb", 0))
        libc.inotify_add_watch(events.fileno(), bytes(self.out), IN_CREATE)
        name = self.example("parquet-file", path="", **{"batch.time": "20ms", "retry.most": "100ms"})
        self.wait_for(name, lambda status: "Is a directory" in status["error"])
        of_first_try = self.out / events.read(4096)[16:].split(b"\0")[0].decode()
        with open(of_first_try, "wb") as late:
            obstacle.rmdir()
            self.drained(name)
            late.truncate()
        self.assertEqual(sorted(self.numbers("parquet-file")), list(range(40)))
        self.assertLessEqual(set(self.out.glob(".*")), {of_first_try})

    def test_parquet_has_types_nulls_and_bounds(self):
        self.begin()
        rows = [{"n": n - 5, "t": n if n % 2 else n / 4, "ok": n % 3 == 0 if n % 4 else None, "text": "é" * n, "deep": {"a": [n]}, "mixed": n or "none",
                 "at": "2031-05-01T12:00:00.5Z" if n else 1700000001500} | {f"c{i}": i for i in range(n)} for n in range(19)]
        self.produce("sensors", [*map(json.dumps, rows), "[1]", '{"n": 0.5}'])
        for codec in ("none", "snappy", "gzip", "zstd"):
            name = self.run_example("parquet-file", name=codec, compression=codec, path=codec, columns="n long, t double, ok boolean, text, deep json, at timestamp, never long")
            self.assertEqual(query(f"SELECT n, t, ok, text, deep, epoch_ms(\"at\"), never FROM '{self.out}/{codec}/*.parquet'"),
                             [(each["n"], each["t"], each["ok"], each["text"], f'{{"a":[{n}]}}', 1935403200500 if n else 1700000001500, None) for n, each in enumerate(rows)])
        self.assertEqual([why for _, why in self.dead_letters(name, 2)], ["it is a list, not a JSON object", "'n' is a number that is no long"])
        self.assertEqual(query(f"SELECT stats_min_value, stats_max_value, stats_null_count, compression FROM parquet_metadata('{self.out}/zstd/*') WHERE column_id IN (0, 2)"),
                         [("-5", "13", 0, "ZSTD"), ("false", "true", 5, "ZSTD")])
        self.run_example("parquet-file", path="found")
        types_found = {each[0]: each[1] for each in query(f"DESCRIBE FROM '{self.out}/found/*.parquet'")}
        self.assertEqual([types_found[each] for each in ("t", "ok", "text", "deep", "mixed", "c17")], ["DOUBLE", "BOOLEAN", "VARCHAR", "JSON", "VARCHAR", "BIGINT"])
        self.assertEqual(query(f"SELECT count(*), sum(n), count(c3), sum(c17) FROM '{self.out}/found/*.parquet'"), [(20, 76.5, 15, 17)])

    def test_sqlite_gets_what_is_no_text_as_a_blob(self):
        self.begin()
        self.produce("sensors", ["é", b"\xff"])
        self.run_example("sqlite", columns=None, fields=None)
        with contextlib.closing(sqlite3.connect(self.out / "plant.db")) as database:
            self.assertEqual(database.execute("SELECT value FROM readings").fetchall(), [("é",), (b"\xff",)])

    def test_csv_and_json_lines_keep_what_is_odd(self):
        self.begin()
        self.produce("sensors", [("k", '{"id": "a,\\"b\\"\\nc",\n"t": 1.5}'), ("k", "no JSON")])
        for name in (self.run_example("csv", columns="id, n, t, key", fields={"key": "${key}"}), self.run_example("jsonl", compression="none")):
            self.assertEqual(self.dead_letters(name, 1), [(b"no JSON", "it is not JSON")])
        with open(*self.out.rglob("*.csv"), newline="") as table:
            self.assertEqual(list(csv.reader(table)), [["id", "n", "t", "key"], ['a,"b"\nc', "", "1.5", "k"]])
        self.assertEqual([each.read_text() for each in self.out.rglob("*.jsonl")], ['{"id": "a,\\"b\\"\\nc", "t": 1.5}\n'])


class Sftp(FilesCase):
    SERVER = """import asyncio, asyncssh, contextlib, os, sys
class Login(asyncssh.SSHServer):
    password_auth_supported = lambda self: True
    validate_password = lambda self, user, password: password == "a pass:word"
class Late(asyncssh.SFTPServer):
    # The first step of each kind ends its connection. An opening and a removal are then done late, at the worst times.
    first = {}
    def cut_first(self, kind, path):
        if kind not in self.first:
            self.first[kind] = path
            self.connection.abort()
            raise asyncssh.SFTPFailure("cut")
    def open(self, path, *how):
        self.cut_first("open", path)
        return super().open(path, *how)
    def remove(self, path):
        if path.endswith(b".csv"):
            self.cut_first("remove", path)
        return super().remove(path)
    def rename(self, old, new):
        open(self.first["open"], "w").close()
        super().rename(old, new)
        with contextlib.suppress(KeyError, FileNotFoundError):
            os.remove(self.first["remove"])
        self.cut_first("rename", old)
class Full(asyncssh.SFTPServer):
    # Only when a file is closed does it show that half of it had no room.
    def close(self, file):
        if os.path.exists("full") and file.writable():
            file.truncate(file.tell() // 2)
            raise asyncssh.SFTPFailure("over quota")
        super().close(file)
async def serve():
    await asyncssh.listen("127.0.0.1", int(sys.argv[1]), server_factory=Login, server_host_keys=["key"], authorized_client_keys="key.pub",
                          sftp_factory=Late if "late" in sys.argv else Full, reuse_address=True)
    await asyncio.Future()
asyncio.run(serve())"""

    def serve_files(self, *how):
        """The server, and the settings that lead to it."""
        port, key = free_port(), self.root / "key"
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
        fingerprint = subprocess.check_output(["ssh-keygen", "-l", "-f", key], text=True).split()[1]
        server = self.serve([sys.executable, "-c", self.SERVER, port, *how], port, cwd=self.root)
        return server, dict(url=f"sftp://127.0.0.1:{port}", host_key=fingerprint, directory=str(self.out), path='a "b"')

    def test_a_step_of_a_try_that_was_given_up_spoils_nothing_when_it_arrives_late(self):
        self.begin(readings=40)
        self.run_example("sftp", **self.serve_files("late")[1])
        lines = [line for each in self.out.glob("*/*.csv") for line in each.read_text().splitlines()[1:]]
        self.assertCountEqual([int(line.split(",")[1]) for line in lines], range(40))
        self.assertEqual([each for each in self.out.glob("*/.*") if each.stat().st_size], [])

    def test_a_file_that_the_server_could_not_close_gets_no_name(self):
        self.begin(readings=40)
        (self.root / "full").touch()
        name = self.example("sftp", **self.serve_files()[1], **{"batch.time": "20ms", "retry.most": "100ms"})
        self.wait_for(name, lambda status: status["error"] or status["lag"] == 0)
        self.assertEqual(list(self.out.glob("*/*.csv")), [])
        (self.root / "full").unlink()
        self.drained(name)
        self.assertEqual(query(f"SELECT n FROM '{self.out}/*/*.csv' ORDER BY n"), [(n,) for n in range(40)])
        self.assertEqual(list(self.out.glob("*/.*")), [])

    def test_each_message_is_there_once_when_the_server_was_killed(self):
        self.begin()
        server, settings = self.serve_files()
        probe = lambda **changes: self.probe(self.example_settings("sftp", **settings | changes))
        self.assertIn("fingerprint", probe(host_key="SHA256:" + "A" * 43))
        self.assertIn("Login denied", probe(password="wrong"))
        self.assertEqual(probe(password=None, key=str(self.root / "key")), "")
        self.assert_gives_up_on_a_frozen_server("sftp", "sftp")
        (self.out / 'a "b"').mkdir()
        (self.out / 'a "b"' / f"sensors+0+{0:019}.csv").write_text("id,n,t\nof an earlier topic,-1,0\n")
        name = self.run_example("sftp", **settings, **{"batch.time": "200ms"})
        self.kill_the_target(name, "sensors", server, lambda: [n for n, in query(f"SELECT n FROM '{self.out}/*/*.csv' WHERE n >= 0")], once=True)
        self.assertEqual(query(f"SELECT count(*) FROM '{self.out}/*/*.csv' WHERE n < 0"), [(1,)])


class Walls(FilesCase):
    def test_without_a_root_there_are_no_files(self):
        WebCase.begin(self, "extensions.connect.files=")
        self.assertIn("extensions.connect.files", self.probe(self.example_settings("file")))

    def test_no_setting_link_or_message_leads_out_of_the_root(self):
        self.begin()
        elsewhere = self.scratch()
        (self.root / "link").symlink_to(elsewhere)
        for preset in ("file", "sqlite", "file-source"):
            for directory in ("..", "out/../..", str(elsewhere), "link"):
                self.assertRegex(self.probe(self.example_settings(preset, directory=directory)), "relative|Not a directory|links")
        self.produce("sensors", [(key, reading(0)[1]) for key in ("..", "../../x", "x/../../..", "x" * 300)])
        self.assertEqual(len(self.dead_letters(self.run_example("file", path="${key}"), 3)), 3)
        self.assertEqual([each.parent.name for each in self.root.rglob("*.txt")], ["x%2F..%2F..%2F.."])
        (self.out / "plant.db").symlink_to(elsewhere / "plant.db")
        self.wait_for(self.example("sqlite"), lambda status: status["error"])
        self.assertEqual(list(elsewhere.iterdir()), [])

    def test_the_data_directory_is_closed_also_below_the_root(self):
        self.begin()
        self.broker.settings.append(f"extensions.connect.files={self.folder}")
        self.broker.restart(by_force=False)
        self.await_connect()
        self.assertIn("data directory", self.probe(self.example_settings("file", directory="data")))
        self.assertIn("data directory", self.probe(self.example_settings("file-source", directory="", files="*/catalog*")))


class Source(FilesCase):
    def setUp(self):
        self.begin()
        self.logs = self.root / "logs/app"
        self.logs.mkdir(parents=True)

    def add(self, text, name="a.log"):
        with open(self.logs / name, "a") as log:
            log.write(text)

    def assert_lines(self, *lines):
        self.assertEqual([each.value().decode() for each in self.records("logs", len(lines))], list(lines))

    def test_files_are_followed_through_rotation_truncation_and_crashes(self):
        self.add("1\r\n2\n\n3 in ")
        self.add("other\n", "a.txt")
        (self.logs / "link.log").symlink_to(self.logs / "a.txt")
        name = self.example("file-source")
        self.assertEqual(self.records("logs", 2)[0].key(), b"app/a.log")
        self.add("two parts\n")
        self.assert_lines("1", "2", "3 in two parts")
        (self.logs / "a.log").rename(self.logs / "a.log.1")
        self.add("4\n", "a.log.1")
        self.add("5\n")
        self.assert_lines("1", "2", "3 in two parts", "4", "5")
        (self.logs / "a.log").write_text("6, and longer than before\n")
        self.records("logs", 6)
        self.assert_gap(name, "truncated")
        self.broker.kill()
        self.add("7\n")
        (self.logs / "a.log").rename(self.logs / "a.log.2")
        self.add("8\n")
        self.broker.start()
        self.assert_lines("1", "2", "3 in two parts", "4", "5", "6, and longer than before", "7", "8")

    def test_each_line_comes_once_when_the_broker_is_killed_and_the_directory_is_away(self):
        lines = [str(n) for n in range(5000)]
        self.add("\n".join(lines) + "\n" + "x" * 600_000 + "\n")
        name = self.example("file-source", **{"batch.count": 20, "retry.most": "100ms"})
        self.records("logs", 100)
        self.broker.kill()
        self.logs.parent.rename(self.root / "away")
        self.broker.start()
        self.wait_for(name, lambda status: "does not exist" in status["error"])
        (self.root / "away").rename(self.logs.parent)
        self.assert_lines(*lines, "x" * (512 << 10), "x" * (600_000 - (512 << 10)))

    def test_it_may_start_at_the_end(self):
        self.add("old\n")
        self.wait_for(self.example("file-source", start="end"), lambda status: "files" in json.dumps(status["positions"]))
        self.broker.kill()
        self.add("new\n")
        self.broker.start()
        self.assert_lines("new")
