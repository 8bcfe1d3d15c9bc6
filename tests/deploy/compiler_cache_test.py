# Braid, Apache-2.0.
"""A fresh build folder beside a compiler's cache that knows an earlier commit builds what the sources say."""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

SETTINGS = Path(__file__).resolve().parents[2] / "cmake" / "BraidCompiler.cmake"
PROJECT = f"""cmake_minimum_required(VERSION 3.25)
project(small LANGUAGES CXX)
include({SETTINGS})
add_executable(small main.cpp)
target_precompile_headers(small PRIVATE answer.hpp)
"""


class CompilerCache(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "CMakeLists.txt").write_text(PROJECT)

    def answer_of(self, header, plus):
        (self.root / "answer.hpp").write_text(f"#pragma once\n{header}\n")
        (self.root / "main.cpp").write_text(f'#include "answer.hpp"\nint main() {{ return answer + {plus}; }}\n')
        shutil.rmtree(self.root / "build", ignore_errors=True)
        for command in (["cmake", "-G", "Ninja", "-B", "build"], ["ninja", "-C", "build"]):
            done = subprocess.run(command, cwd=self.root, env={**os.environ, "CCACHE_DIR": str(self.root / "cache")},
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
            self.assertEqual(done.returncode, 0, done.stdout)
        return subprocess.run([self.root / "build" / "small"]).returncode

    def test_a_precompiled_header_follows_each_change(self):
        self.assertEqual(self.answer_of("constexpr int answer = 1;  // one", plus=0), 1)
        self.assertEqual(self.answer_of("constexpr int answer = 1;  // only the comment is new", plus=10), 11)
        self.assertEqual(self.answer_of("constexpr int answer = 2;  // only the comment is new", plus=10), 12)
