# Braid, Apache-2.0.
"""Lints the files that were added after the baseline, and type-checks those of them that are not tests.

C++ gets clang-tidy, Python ruff and mypy, shell scripts shellcheck, and JavaScript ESLint and tsc. The exit code is 1
if any of them finds something, and 3 if there is JavaScript to check but no Node.js.
"""
import argparse
import re
import shutil
import subprocess
import sys
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import clang_tidy
from new_files import has_commit, new_files

HERE = Path(__file__).resolve().parent
BASELINE = "45a63ad7"
TOOLS = HERE.parents[1] / "build/clients"
LANGUAGES = {".cpp": "c++", ".hpp": "c++", ".h": "c++", ".py": "python", ".sh": "shell", ".js": "javascript",
             ".mjs": "javascript", ".cjs": "javascript"}
# It is written next to the installed packages, where its imports are found.
ESLINT_CONFIG = """import js from "@eslint/js";
import globals from "globals";
export default [js.configs.recommended, { languageOptions: { globals: { ...globals.browser, ...globals.node } } }];
"""


@dataclass
class Check:
    command: list[str]
    # If this is set, only output lines that start with one of these count. tsc also reports on imported older files.
    only_lines: tuple[str, ...] = ()

    def findings(self, root: Path) -> str:
        done = subprocess.run(self.command, cwd=root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              check=False)
        if done.returncode == 0:
            return ""
        if self.only_lines and "error TS" in done.stdout:
            return "\n".join(line for line in done.stdout.splitlines() if line.startswith(self.only_lines))
        return done.stdout.strip() or f"{self.command[0]} ended with exit code {done.returncode}"


def language_of(path: Path) -> str | None:
    if path.suffix:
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


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--root", type=Path, default=HERE.parents[1])
    parser.add_argument("--build", type=Path, required=True, help="a build folder that is configured with the tests")
    parser.add_argument("--baseline", default=BASELINE)
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("files", nargs="*", type=Path, help="relative to the root (default: the new files)")
    options = parser.parse_args()
    root = options.root.resolve()
    if not options.files and not has_commit(root, options.baseline):
        print(f"lint: skipped, because this copy has no git history back to {options.baseline} to tell new files by")
        return 0
    files = defaultdict(list)
    for path in options.files or new_files(root, options.baseline):
        if not (root / path).is_file():
            parser.error(f"there is no file {path} in {root}")
        if language := language_of(root / path):
            files[language].append(path)
    if files["javascript"] and not shutil.which("npm"):
        print("lint: checking JavaScript needs Node.js and npm", file=sys.stderr)
        return 3

    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(options.jobs) as pool:
        scratch, checks = Path(folder), list[Check]()
        if files["c++"]:
            checks += map(Check, clang_tidy.commands(root, options.build.resolve(), files["c++"], scratch))
        if files["python"]:
            checks += python_checks(files["python"], scratch)
        if files["shell"]:
            checks.append(Check(["shellcheck", "--format=gcc", *map(str, files["shell"])]))
        if files["javascript"]:
            checks += javascript_checks(files["javascript"])
        findings = [text for text in pool.map(lambda check: check.findings(root), checks) if text]
    count = sum(map(len, files.values()))
    print(*findings, f"lint: {len(findings)} checks failed" if findings else f"lint: {count} files are clean", sep="\n")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
