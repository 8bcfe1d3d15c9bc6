# Braid, Apache-2.0.
"""The linters check the new files that have changed, and leave alone those of the baseline, also after a move."""
import json
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BAD_PYTHON = "import os\n\n\ndef double(x):\n    return 2 * x\n"
UNTYPED_PYTHON = "def double(x):\n    return 2 * x\n"
UNTYPED_JAVASCRIPT = "export function double(x) {\n  return 2 * x;\n}\n"


class Lint(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.cache = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(ROOT / ".clang-tidy", self.root)
        self.write(".gitignore", "/build/\n")
        self.git("init", "--quiet")
        self.write("tools/old.py", BAD_PYTHON)
        self.write("page/old.js", UNTYPED_JAVASCRIPT)
        self.write("code/old.hpp", "inline int* nothing() { return 0; }\n")
        self.commit()
        self.baseline = self.git("rev-parse", "HEAD").strip()

    def git(self, *arguments):
        identity = ["-c", "user.name=Test", "-c", "user.email=test@example.com"]
        return subprocess.run(["git", *identity, *arguments], cwd=self.root, check=True, capture_output=True,
                              text=True).stdout

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--quiet", "--allow-empty", "--message=Change")

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def mark_as_passed(self):
        self.commit()
        self.write(".ci/lint/passed_at.txt", self.git("rev-parse", "HEAD"))
        self.commit()

    def lint(self, exit_code, *arguments):
        units = [{"file": str(path), "command": f"g++ -std=c++20 -I{self.root} -c {path}"}
                 for path in self.root.glob("*/*.cpp")]
        self.write("build/compile_commands.json", json.dumps(units))
        done = subprocess.run([sys.executable, "-B", ROOT / ".ci/lint/run.py", "--root", self.root, "--build",
                               self.root / "build", "--baseline", self.baseline, "--cache", self.cache, *arguments],
                              capture_output=True, text=True)
        self.assertEqual(done.returncode, exit_code, done.stdout + done.stderr)
        return done.stdout

    def test_an_old_file_is_exempt_after_it_is_moved_and_then_rewritten(self):
        self.git("mv", "tools/old.py", "tools/moved.py")
        self.lint(0)
        self.commit()
        self.write("tools/moved.py", "import sys\n")
        self.commit()
        self.lint(0)
        self.write("tools/new.py", "import sys\n")
        self.assertNotIn("moved.py", self.lint(1))

    def test_each_linter_checks_sources_and_tests(self):
        for folder in ("code", "tests"):
            self.write(f"{folder}/new.py", "import os\n")
            self.write(f"{folder}/script", "#!/bin/sh\nrm $1\n")
            self.write(f"{folder}/new.js", "export const value = missing;\n")
            self.write(f"{folder}/new.cpp", "int* none() { return 0; }\n")
            self.write(f"{folder}/new.hpp", "inline int* neither() { return 0; }\n")
        findings = self.lint(1)
        for folder in ("code", "tests"):
            for finding in (r"new\.py:.*F401", "script:.*SC2086", r"new\.js\n.*no-undef", r"new\.cpp:.*use-nullptr",
                            r"new\.hpp:.*use-nullptr"):
                self.assertRegex(findings, f"{folder}/{finding}")

    def test_the_static_analyzer_sees_a_new_source(self):
        self.write("code/new.cpp", "int first() {\n  int* none = nullptr;\n  return *none;\n}\n")
        self.assertRegex(self.lint(1), r"new\.cpp:3:.*NullDereference")

    def test_only_sources_need_types(self):
        self.write("tests/new.py", UNTYPED_PYTHON)
        self.write("tests/new.js", UNTYPED_JAVASCRIPT)
        self.lint(0)
        self.write("tools/new.py", UNTYPED_PYTHON)
        self.write("page/new.js", UNTYPED_JAVASCRIPT)
        findings = self.lint(1)
        self.assertRegex(findings, r"tools/new\.py:1:.*no-untyped-def")
        self.assertRegex(findings, r"page/new\.js\(1,.*TS7006")

    def test_a_new_file_may_use_old_ones(self):
        self.write("tools/new.py", "from old import double\n\nprint(double(1))\n")
        self.write("page/new.js", "import { double } from './old.js';\n\nconsole.log(double(1));\n")
        self.write("code/new.cpp", '#include "code/old.hpp"\n\nint* some() { return nothing(); }\n')
        self.assertIn("3 files are clean", self.lint(0))

    def test_only_all_checks_a_file_that_has_not_changed(self):
        self.write("code/earlier.cpp", "int* none() { return 0; }\n")
        self.mark_as_passed()
        self.assertIn("0 files are clean", self.lint(0))
        self.assertIn("earlier.cpp", self.lint(1, "--all"))
        self.write("code/later.cpp", "int* neither() { return 0; }\n")
        for _ in ("untracked", "committed"):
            findings = self.lint(1)
            self.assertIn("later.cpp", findings)
            self.assertNotIn("earlier.cpp", findings)
            self.git("add", "--all")
            self.git("commit", "--quiet", "--allow-empty", "--message=Change")

    def test_new_settings_or_an_unknown_marker_make_it_check_all(self):
        self.write("code/earlier.cpp", "int* none() { return 0; }\n")
        self.mark_as_passed()
        self.write(".clang-tidy", (ROOT / ".clang-tidy").read_text() + "# changed\n")
        self.assertIn("earlier.cpp", self.lint(1))
        self.git("checkout", ".clang-tidy")
        self.write(".ci/lint/passed_at.txt", "0" * 40)
        self.assertIn("earlier.cpp", self.lint(1))

    def test_a_script_is_checked_when_what_it_imports_has_changed(self):
        self.write("tools/new.py", "from old import double\n\nprint(double(1))\n")
        self.lint(0)
        self.mark_as_passed()
        self.write("tools/old.py", "")
        self.assertRegex(self.lint(1), r"new\.py:1:.*attr-defined")

    def test_the_cache_holds_until_an_included_header_changes(self):
        self.write("code/inner.hpp", "using Number = int;\n")
        self.write("code/outer.hpp", '#include "code/inner.hpp"\n')
        self.write("code/new.cpp", '#include "code/outer.hpp"\n\nNumber none() { return 0; }\n')
        self.assertIn("1 checks ran", self.lint(0))
        self.assertIn("0 checks ran", self.lint(0))
        self.write("code/inner.hpp", "using Number = int*;\n")
        for _ in range(2):
            self.assertRegex(self.lint(1), r"new\.cpp:3:.*use-nullptr")

    def test_a_pass_over_many_committed_files_moves_the_marker(self):
        self.mark_as_passed()
        marker = self.root / ".ci/lint/passed_at.txt"
        before = marker.read_text()
        self.write("code/new.cpp", "")
        for number in range(41):
            self.write(f"code/new{number}.hpp", "")
        self.lint(0)
        self.assertEqual(marker.read_text(), before)
        self.commit()
        self.lint(0)
        self.assertEqual(marker.read_text(), self.git("rev-parse", "HEAD"))
