# Braid, Apache-2.0.
"""Lints the files that were added after the baseline, and type-checks those of them that are not tests.

C++ gets clang-tidy, Python ruff and mypy, shell scripts shellcheck, and JavaScript ESLint and tsc. The exit code is 1
if any of them finds something, and 3 if there is JavaScript to check but no Node.js.

Without --all, it checks only the C++ files that have changed (changes.py). The other languages are quick to check,
and a change can break the files that import it, so any change in such a language checks all of its new files.
"""
import argparse
import re
import shutil
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import changes
import clang_tidy
from cache import DEFAULT_FOLDER, Cache
from check import Check
from new_files import git, has_commit, new_files

HERE = Path(__file__).resolve().parent
BASELINE = "45a63ad7"
TOOLS = HERE.parents[1] / "build/clients"
LANGUAGES = {".cpp": "c++", ".hpp": "c++", ".h": "c++", ".py": "python", ".sh": "shell", ".js": "javascript",
             ".mjs": "javascript", ".cjs": "javascript"}
# A change to one of these is a change to all files of the language.
SETTINGS = {"c++": [".clang-tidy"], "python": [".ci/lint/mypy.ini", ".ci/lint/ruff.toml", ".ci/lint/requirements.txt"],
            "javascript": [".ci/lint/package-lock.json"], "shell": []}
# It is written next to the installed packages, where its imports are found.
ESLINT_CONFIG = """import js from "@eslint/js";
import globals from "globals";
export default [js.configs.recommended, { languageOptions: { globals: { ...globals.browser, ...globals.node } } }];
"""


def language_of(path: Path) -> str | None:
    if path.suffix or not path.is_file():
        return LANGUAGES.get(path.suffix)
    with path.open("rb") as file:
        interpreter = re.match(rb"#!.*\b(?:(python3)|(?:ba)?sh)\b", file.readline(200))
    return interpreter and ("python" if interpreter[1] else "shell")


def is_test(path: Path) -> bool:
    return path.parts[0] == "tests"


def install(kind: str) -> Path:
    """Installs the pinned tools once, and returns their folder."""
    subprocess.run([sys.executable, "-B", HERE / "prepare.py", kind, "--cache", TOOLS], check=True,
                   stdout=subprocess.DEVNULL)
    return TOOLS / kind


def python_checks(files: list[Path], scratch: Path) -> list[Check]:
    tools = install("lint_python")
    checks = [Check([f"{tools}/bin/ruff", "check", "--no-cache", "--quiet", "--output-format=concise",
                     f"--config={HERE}/ruff.toml", *map(str, files)])]
    # Scripts import their neighbors by bare names, so each folder is a program of its own.
    by_folder = defaultdict(list)
    for path in files:
        if not is_test(path):
            by_folder[path.parent].append(str(path))
    for number, paths in enumerate(by_folder.values()):
        checks.append(Check(["env", f"PYTHONPATH={tools}", sys.executable, "-m", "mypy",
                             f"--config-file={HERE}/mypy.ini", f"--cache-dir={scratch}/mypy{number}", *paths]))
    return checks


def javascript_checks(files: list[Path]) -> list[Check]:
    tools = install("lint_node")
    (tools / "eslint.config.mjs").write_text(ESLINT_CONFIG)
    programs = tools / "node_modules/.bin"
    checks = [Check([f"{programs}/eslint", f"--config={tools}/eslint.config.mjs", *map(str, files)])]
    if sources := [str(path) for path in files if not is_test(path)]:
        checks.append(Check([f"{programs}/tsc", "--allowJs", "--checkJs", "--noEmit", "--strict", "--skipLibCheck",
                             "--target", "es2022", "--module", "preserve", "--pretty", "false", "--types", "node",
                             "--typeRoots", f"{tools}/node_modules/@types", *sources],
                            only_lines=("error", *(f"{source}(" for source in sources))))
    return checks


def by_language(root: Path, paths: Iterable[Path]) -> dict[str, list[Path]]:
    files: dict[str, list[Path]] = {language: [] for language in SETTINGS}
    for path in paths:
        if language := language_of(root / path):
            files[language].append(path)
    return files


def affected(root: Path, files: dict[str, list[Path]], changed: set[Path]) -> dict[str, list[Path]]:
    """Returns those of `files` that a change of the files `changed` requires to be checked."""
    result = {}
    for language, changed_sources in by_language(root, changed).items():
        has_new_settings = any(Path(name) in changed for name in SETTINGS[language])
        needs_all = has_new_settings or (language != "c++" and bool(changed_sources))
        result[language] = [path for path in files[language] if needs_all or path in changed]
    return result


def script_checks(language: str, files: list[Path], scratch: Path, cache: Cache) -> list[Check]:
    """Returns the checks of a language other than C++ that have not passed with today's files of that language."""
    present = git(cache.root, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
    inputs = by_language(cache.root, map(Path, present))[language] + files + list(map(Path, SETTINGS[language]))
    key = cache.key([language, *map(str, files)], (path for path in inputs if (cache.root / path).is_file()))
    if cache.has_passed(key):
        return []
    if language == "python":
        checks = python_checks(files, scratch)
    elif language == "shell":
        checks = [Check(["shellcheck", "--format=gcc", *map(str, files)])]
    elif shutil.which("npm"):
        checks = javascript_checks(files)
    else:
        print("lint: checking JavaScript needs Node.js and npm", file=sys.stderr)
        sys.exit(3)
    for check in checks:
        check.keys = [key]
    return checks


def run_checks(checks: list[Check], cache: Cache, jobs: int) -> list[str]:
    """Returns the findings. A key is recorded as soon as all checks that have it have passed."""
    findings, pending = [], Counter(key for check in checks for key in check.keys)
    with ThreadPoolExecutor(jobs) as pool:
        for check, text in zip(checks, pool.map(lambda check: check.findings(cache.root), checks), strict=True):
            if text:
                findings.append(text)
                continue
            pending.subtract(check.keys)
            for key in check.keys:
                if pending[key] == 0:
                    cache.record_pass(key)
    return findings


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev lint", description=__doc__, allow_abbrev=False)
    parser.add_argument("--root", type=Path, default=HERE.parents[1])
    parser.add_argument("--build", type=Path, required=True, help="a build folder that is configured with the tests")
    parser.add_argument("--baseline", default=BASELINE)
    parser.add_argument("--cache", type=Path, default=DEFAULT_FOLDER)
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("--all", action="store_true", help="check all new files, whether they have changed or not")
    parser.add_argument("files", nargs="*", type=Path, help="relative to the root")
    options = parser.parse_args()
    if options.all and options.files:
        parser.error("give --all or files, not both")
    for path in options.files:
        if not (options.root / path).is_file():
            parser.error(f"there is no file {path} in {options.root}")
    return options


def main() -> int:
    options = parse()
    root = options.root.resolve()
    if not options.files and not has_commit(root, options.baseline):
        print(f"lint: skipped, because this copy has no git history back to {options.baseline} to tell new files by")
        return 0
    files = by_language(root, options.files or new_files(root, options.baseline))
    if not options.files and not options.all and (changed := changes.changed_files(root)) is not None:
        files = affected(root, files, changed)

    cache = Cache(root, options.cache)
    with tempfile.TemporaryDirectory() as folder:
        checks = []
        for language, paths in files.items():
            if paths and language == "c++":
                checks += clang_tidy.checks(root, options.build.resolve(), paths, Path(folder), cache)
            elif paths:
                checks += script_checks(language, paths, Path(folder), cache)
        findings = run_checks(checks, cache, options.jobs)
    if findings:
        print(*findings, f"lint: {len(findings)} checks failed", sep="\n")
        return 1
    print(f"lint: {sum(map(len, files.values()))} files are clean; {len(checks)} checks ran, the rest were cached")
    if not options.files and len(files["c++"]) > changes.MAX_CHECKED_FILES and changes.move_marker(root):
        print(f"lint: {changes.MARKER} now names this commit; commit it, so that later runs start from here")
    return 0


if __name__ == "__main__":
    sys.exit(main())
