# Braid, Apache-2.0.
"""Braid's CMake functions and build scripts, on a project of one small module."""
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FILES = {
    "CMakeLists.txt": """cmake_minimum_required(VERSION 3.25)
project(small LANGUAGES CXX)
list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)
include(BraidCompiler)
include(BraidRoom)
add_custom_target(generated_headers)
set(BRAID_STANDARD_HEADERS)
braid_headers(standard core core/level.hpp)
braid_room(core)
braid_executable(braid core core/main.cpp)
""",
    "core/level.hpp": """#pragma once
#ifdef __OPTIMIZE__
constexpr int kIsOptimized = 1;
#else
constexpr int kIsOptimized = 0;
#endif
[[gnu::noinline]] inline int shared() { return kIsOptimized; }
""",
    "core/hot.cpp": """#include "core/level.hpp"
int hot() { return kIsOptimized; }
int (*shared_of_hot)() = shared;
""",
    "core/cold.cpp": '#include "core/level.hpp"\nint cold() { return kIsOptimized; }\n',
    "core/main.cpp": """#include "core/level.hpp"
int hot(), cold();
int main() { return 100 * hot() + 10 * cold() + shared(); }
""",
    "cmake/hot_sources/message_paths.txt": "# A comment\ncore/hot.cpp\n",
    "cmake/hot_sources/long_handlers.txt": "",
}


class Build(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()

    def run_in(self, checkout, *command, exit_code=0):
        environment = {**os.environ, "CCACHE_DIR": str(self.folder / "cache")}
        done = subprocess.run(command, cwd=checkout, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True)
        self.assertEqual(done.returncode, exit_code, done.stdout)
        return done.stdout

    def checkout(self, name):
        root = self.folder / name
        shutil.copytree(ROOT / "cmake", root / "cmake")
        for path, text in FILES.items():
            (root / path).parent.mkdir(exist_ok=True)
            (root / path).write_text(text)
        self.run_in(root, "cmake", "-G", "Ninja", "-B", "build")
        return root

    def build(self, root, exit_code=0):
        return self.run_in(root, ROOT / ".ci/build/progress.sh", "build", "braid", exit_code=exit_code)

    def weight(self, root, *arguments, exit_code=0):
        return self.run_in(root, sys.executable, "-B", ROOT / ".ci/build/weight.py", *arguments, exit_code=exit_code)

    def test_only_listed_sources_are_optimized_and_their_inline_functions_win(self):
        root = self.checkout("first")
        self.build(root)
        self.run_in(root, "build/braid", exit_code=101)
        (root / "core/hot.cpp").rename(root / "core/moved.cpp")
        self.assertRegex(self.build(root, exit_code=1), r"names\s+core/hot\.cpp,\s+which\s+does\s+not\s+exist")

    def test_another_checkout_compiles_nothing_and_can_use_the_cached_headers(self):
        first, second = self.checkout("first"), self.checkout("second")
        self.build(first)
        shutil.rmtree(first)
        self.build(second)
        self.assertEqual(list(second.rglob("*.cpu")), [])
        self.assertIn("no work to do", self.build(second))
        (second / "core/cold.cpp").write_text('#include "core/level.hpp"\nint cold() { return 2; }\n')
        self.build(second)
        self.run_in(second, "build/braid", exit_code=121)
        self.assertEqual([path.name for path in second.rglob("*.cpu")], ["core_cold_1.cpp.o.cpu"])

    def test_a_compiler_error_is_shown_and_fails_the_build(self):
        root = self.checkout("first")
        (root / "core/cold.cpp").write_text("int cold() { return missing; }\n")
        self.assertRegex(self.build(root, exit_code=1), rf"(?m)^{root}/core/cold\.cpp:1:.*missing")

    def test_the_report_and_the_budget_count_each_copy_of_a_function(self):
        root = self.checkout("first")
        self.build(root)
        (time_file,) = root.rglob("core_hot_1.cpp.o.cpu")
        self.assertRegex(time_file.read_text(), r"\d+m\d+[.,]\d+s")
        time_file.write_text("0m0.00s 0m0.00s\n100m2.50s 0m30.25s\n")
        rows = {row[0]: row[1:] for row in map(str.split, self.weight(root, "report", "build").splitlines()[1:])}
        self.assertEqual({name: row[1] for name, row in rows.items()},
                         {"core": "3", "apps": "2", "(headers)": "0", "sum": "5"})
        for name in "core", "sum":
            self.assertAlmostEqual(float(rows[name][0]), 6062, delta=30)
        for budget, exit_code in (5, 0), (4, 1):
            (root / "budget.txt").write_text(f"# A comment\n{budget}\n")
            said = self.weight(root, "budget", "build", "--budget", "budget.txt", exit_code=exit_code)
            self.assertIn("emit 5 functions", said)
        for text, exit_code, message in ("1,000", 0, "may emit 1,000"), ("many", 1, "must have one number"):
            (root / "budget.txt").write_text(text)
            self.assertIn(message, self.weight(root, "budget", "build", "--budget", "budget.txt", exit_code=exit_code))

    def test_the_remaining_time_follows_the_sizes_of_the_batches(self):
        """The first step takes at least six seconds, and is a twentieth of the work."""
        (self.folder / "batch_sizes.txt").write_text("small.cpp.o 75000\nlarge.cpp.o 1875000\n")
        (self.folder / "build.ninja").write_text(
            "rule wait\n  command = sleep $seconds\n  description = Building $out\n"
            "build build.ninja: phony\n"
            "build a/small.cpp.o: wait\n  seconds = 6\nbuild a/large.cpp.o: wait a/small.cpp.o\n  seconds = 0\n")
        first, last = self.run_in(self.folder, ROOT / ".ci/build/progress.sh", ".").splitlines()[-2:]
        minutes = re.fullmatch(r"\[1/2, about (\d+) min left\] Building a/small.cpp.o", first)[1]
        self.assertGreaterEqual(int(minutes), 2)
        self.assertEqual(last, "[2/2, less than a minute left] Building a/large.cpp.o")
