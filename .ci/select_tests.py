# Braid, Apache-2.0.
"""Finds the tests that `./dev test NAME` runs, before anything is built: select_tests.py BUILD-FOLDER NAME

A test matches if NAME is a part of its name, or of the name of its source file, without regard to case. The output has
three lines: "quick" if the packages of the quick tests are enough and "all" if not, the ninja targets that the tests
need, and a pattern for `ctest -R`.
"""
import json
import re
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1] / "tests"
LITERAL = r'"((?:\\.|[^"\\])*)"'
TEST_CASE = re.compile(rf"^TEST_CASE(?:_METHOD\([^,]+,|\()((?:\s*{LITERAL})+)", re.M)
# CMake's regular expressions hold about 64 KiB.
MAX_PATTERN_LENGTH = 30_000


@dataclass
class Test:
    name: str
    files: list[str]
    targets: set[str]
    is_quick: bool = True


def test_cases(path: Path) -> list[str]:
    cases = TEST_CASE.finditer(path.read_text())
    return [re.sub(r"\\(.)", r"\1", "".join(re.findall(LITERAL, case[1]))) for case in cases]


def compiled_tests() -> Iterator[Test]:
    """Reads the sources, because ctest knows the test cases of a program only after it is built."""
    for path in TESTS.glob("unit/*/**/*.cpp"):
        module = path.relative_to(TESTS).parts[1]
        yield from (Test(f"{module}: {case}", [path.name], {f"test_{module}"}) for case in test_cases(path))
    for path in TESTS.glob("e2e/*_test.cpp"):
        cases = [path.stem] if path.stem.startswith("mqtt_conformance_") else test_cases(path)
        if re.fullmatch(r"mqtt_(conformance_.*|order_test|test)", path.stem):
            cases.append(f"{path.stem} across nodes")
        yield from (Test(f"e2e: {case}", [path.name], {f"e2e_{path.stem}"}) for case in cases)
    for path in TESTS.glob("clients/paho_c/*.cpp"):
        yield from (Test(f"clients: {case}", [path.name], {"clients_paho_c"}) for case in test_cases(path))
    for path in TESTS.glob("fuzz/*_fuzz.cpp"):
        yield Test(f"fuzz: {path.stem}", [path.name], {path.stem})


def script_tests(build: Path) -> Iterator[Test]:
    """A script needs what its command or its environment names in the build folder."""
    listing = subprocess.run(["ctest", "--test-dir", build, "--show-only=json-v1"], check=True, capture_output=True)
    for test in json.loads(listing.stdout)["tests"]:
        command = test.get("command", [])
        properties = {each["name"]: each["value"] for each in test.get("properties", [])}
        labels = properties.get("LABELS", [])
        if not command or command[0].startswith(str(build)) or "long_only" in labels:
            continue
        words = [*command, *properties.get("ENVIRONMENT", [])]
        paths = [found[1] for word in words if (found := re.search(rf"{re.escape(str(build))}/(.+)", word))]
        files = [f"{word.split('.')[0]}.py" for word in command if re.fullmatch(r"\w+_test(\.\w+)*", word)]
        files += [Path(word).name for word in command if word.endswith(".test.js")]
        targets = {f"{path}/all" if (build / path).is_dir() else path for path in paths}
        yield Test(test["name"], files, targets, "quick" in labels)


def escaped(text: str) -> str:
    return re.sub(r"[][\\.*+?^$()|]", r"\\\g<0>", text)


def main() -> None:
    build, name = Path(sys.argv[1]).resolve(), sys.argv[2]
    wanted = Path(name).name.lower() if Path(name).is_file() else name.lower()
    tests = [test for test in (*compiled_tests(), *script_tests(build))
             if any(wanted in text.lower() for text in (test.name, *test.files))]
    if not tests:
        sys.exit(f"dev: no test has '{name}' in its name or in that of its file")
    by_name = "".join(f"[{letter}{letter.upper()}]" if letter.isalpha() else escaped(letter) for letter in wanted)
    pattern = "|".join([by_name, *(f"^{escaped(test.name)}$" for test in tests if wanted not in test.name.lower())])
    if len(pattern) > MAX_PATTERN_LENGTH:
        sys.exit(f"dev: '{name}' matches {len(tests)} tests; give a longer name, or run ./dev test all")
    print("quick" if all(test.is_quick for test in tests) else "all")
    print(*sorted({target for test in tests for target in test.targets}))
    print(pattern)


if __name__ == "__main__":
    main()
