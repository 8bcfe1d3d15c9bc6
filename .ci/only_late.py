# Braid, Apache-2.0.
#
# Ends with 0 when, in this output of ctest, tests have failed for nothing but a handler's time. A virtual machine that
# is held up by its host charges that to whichever thread was running: work of a millisecond has been seen to take 45.
# What does take too long does so each time, so `./dev test` measures these again. No other failure gets a second try.
import pathlib
import re
import sys

TIMED = re.compile(r"most_us\b|kLongestMs|long_handlers")
# The line of an assertion, as Catch2 and unittest show it.
FAILURE = re.compile(r"FAILED:\n(.*)|^(ERROR): |^(.*)\n(?:[ ^~]+\n)?AssertionError", re.M)

tests = re.split(r"^ *\d+/\d+ Test +#", pathlib.Path(sys.argv[1]).read_text(errors="replace"), flags=re.M)[1:]
failed = [test for test in tests if not re.match(r".*(Passed|Skipped) +[\d.]+ sec", test)]


def is_only_late(test):
    assertions = ["".join(found) for found in FAILURE.findall(test)]
    return re.match(r".*\*\*\*Failed", test) and "Sanitizer" not in test and assertions and all(map(TIMED.search, assertions))


sys.exit(0 if failed and all(map(is_only_late, failed)) else 1)
