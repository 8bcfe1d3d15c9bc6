# Braid, Apache-2.0.
#
# The tests that have failed in an output of ctest:
#   failures.py tell FILE       what each has said, in short. Of a run only its end may be kept, and a randomized test
#                               that fails once in a hundred runs is not to be had again without its seed.
#   failures.py only-late FILE  ends with 0 when they have failed for nothing but a handler's time. A virtual machine
#                               that is held up by its host charges that to whichever thread was running: work of a
#                               millisecond has been seen to take 45. What does take too long does so each time, so
#                               `./dev test all` measures these again. No other failure gets a second try.
import pathlib
import re
import sys

TIMED = re.compile(r"most_us\b|kLongestMs|long_handlers")
# The line of an assertion, as Catch2 and unittest show it.
FAILURE = re.compile(r"FAILED:\n(.*)|^(ERROR): |^(.*)\n(?:[ ^~]+\n)?AssertionError", re.M)
FIRST_TROUBLE = re.compile(r"^.*(FAILED:$|Sanitizer)|^(FAIL|ERROR): ", re.M)
SEED = re.compile(r"BRAID_TEST_SEED=\d+")
TOLD_CHARACTERS, MOST_TOLD = 8000, 8


def is_only_late(test: str) -> bool:
    assertions = ["".join(found) for found in FAILURE.findall(test)]
    has_failed = re.match(r".*\*\*\*Failed", test) and "Sanitizer" not in test
    return bool(has_failed and assertions) and all(map(TIMED.search, assertions))


def in_short(test: str, characters: int) -> str:
    """From its first failed assertion on, or else its last words."""
    title, _, words = test.partition("\n")
    words = re.sub(r"^ +Start +\d+: .*\n|^\d+% tests passed(?s:.*)", "", words, flags=re.M)
    trouble = FIRST_TROUBLE.search(words)
    told = words[trouble.start():][:characters] if trouble else words[-characters:]
    seeds = [seed for seed in SEED.findall(words)[:1] if seed not in told]
    return "\n".join(["", "--- " + re.sub(r" *\.{3,}", " ", title), *seeds, told.strip()])


command, path = sys.argv[1:]
tests = re.split(r"^ *\d+/\d+ Test +#", pathlib.Path(path).read_text(errors="replace"), flags=re.M)[1:]
failed = [test for test in tests if not re.match(r".*(Passed|Skipped) +[\d.]+ sec", test)]
if command == "only-late":
    sys.exit(0 if failed and all(map(is_only_late, failed)) else 1)
for test in failed[:MOST_TOLD]:
    print(in_short(test, TOLD_CHARACTERS // min(len(failed), MOST_TOLD)))
