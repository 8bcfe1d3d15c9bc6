# Braid, Apache-2.0.
"""The package lists of ./dev, and how `./dev test NAME` finds what to build."""
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = os.environ["BRAID_BUILD"]


class Packages(unittest.TestCase):
    def setUp(self):
        """The script runs from a copy, with a PATH that has the basic commands and nothing that installs or builds."""
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(ROOT / "dev", self.folder)
        for name in ("bash", "dirname", "sort", "grep", "env"):
            (self.folder / name).symlink_to(shutil.which(name))

    def fake(self, name, script):
        (self.folder / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.folder / name).chmod(0o755)

    def dev(self, *arguments):
        return subprocess.run([self.folder / "dev", *arguments], env={"PATH": self.folder}, capture_output=True,
                              text=True)

    def listed(self, name):
        done = self.dev("setup", name, "--list")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return set(done.stdout.split())

    def test_the_build_list_has_nothing_of_the_other_two(self):
        build, test, tools = map(self.listed, ("build", "test", "tools"))
        self.assertLessEqual({"clang-19", "libcaf-dev", "kcat", "mosquitto-clients", "amqp-tools"}, build)
        self.assertLessEqual({"catch2", "chromium", "default-jdk-headless", "golang-go"}, test)
        self.assertLessEqual({"clang-tidy-14", "shellcheck"}, tools)
        self.assertEqual(build & (test | tools), set())

    def test_run_installs_the_build_list_and_configures_without_tests(self):
        self.fake("id", "echo 0")
        self.fake("dpkg-query", "exit 1")
        self.fake("apt-get", f'echo "$*" >{self.folder}/installed')
        self.fake("cmake", f'echo "$*" >{self.folder}/configured; exit 1')
        self.dev("run")
        installed = {word for word in (self.folder / "installed").read_text().split()[1:] if not word.startswith("-")}
        self.assertEqual(installed, self.listed("build"))
        self.assertIn("-DBUILD_TESTING=OFF", (self.folder / "configured").read_text())

    def test_another_system_is_told_what_to_install(self):
        for command in (["run"], ["setup", "build"]):
            done = self.dev(*command)
            self.assertNotEqual(done.returncode, 0)
            self.assertLessEqual(self.listed("build"), set(done.stderr.split()))

    def test_an_unknown_list_is_an_error(self):
        done = self.dev("setup", "everything")
        self.assertEqual(done.returncode, 1)
        self.assertIn("build, test, tools", done.stderr)


class Selection(unittest.TestCase):
    def select(self, name):
        return subprocess.run([sys.executable, "-B", ROOT / ".ci/select_tests.py", BUILD, name], capture_output=True,
                              text=True)

    def test_a_name_needs_only_its_own_programs(self):
        for name, tier, targets in (("AN IDLE LOOP SLEEPS", "quick", "test_runtime"),
                                    ("pinned_test", "quick", "test_runtime"),
                                    ("mqtt_conformance_sys", "quick", "e2e_mqtt_conformance_sys_test"),
                                    ("rules_fuzz", "quick", "rules_fuzz"),
                                    ("pika messages", "quick", "braid"),
                                    ("cluster_unlike_test", "all", "braid"),
                                    ("python verdicts", "all", "braid examples/all")):
            self.assertEqual(self.select(name).stdout.splitlines()[:2], [tier, targets], name)

    def test_the_sources_name_each_test_case_that_is_built(self):
        sys.path.insert(0, str(ROOT / ".ci"))
        from select_tests import compiled_tests
        listing = subprocess.run(["ctest", "--test-dir", BUILD, "--show-only=json-v1"], capture_output=True, check=True)
        built = {test["name"] for test in json.loads(listing.stdout)["tests"]
                 if test.get("command", [""])[0].startswith(BUILD)}
        self.assertEqual(built - {test.name for test in compiled_tests()}, set())

    def test_the_pattern_matches_the_tests_of_a_file_and_no_others(self):
        pattern = self.select("pinned_test.cpp").stdout.splitlines()[2]
        cases = re.findall(r'TEST_CASE\(\s*"(.*?)"[,)]', (ROOT / "tests/unit/runtime/pinned_test.cpp").read_text())
        self.assertGreater(len(cases), 5)
        for case in cases:
            self.assertRegex(f"runtime: {case}", pattern)
        self.assertNotRegex("runtime: An idle loop sleeps", pattern)

    def test_a_name_that_matches_nothing_is_an_error(self):
        done = self.select("no such test")
        self.assertEqual(done.returncode, 1)
        self.assertIn("no test has 'no such test'", done.stderr)
