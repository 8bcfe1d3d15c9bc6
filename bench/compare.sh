#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# What a message costs in this tree and in another revision, in instructions and in system calls, on every path: both are
# built, and put under the same load (peers/compare.py). This is what a per cent means wherever one is promised.
#
#   ./dev bench compare REVISION [--only 'kafka*' ...] [--most PERCENT]
#
# The REVISION `optimized` is this tree with all sources optimized, as in the packages.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
[ $# -gt 0 ] || { echo "usage: ./dev bench compare REVISION [--only PATTERN ...] [--most PERCENT]" >&2; exit 2; }
if [ "$1" = optimized ]; then
  ./dev build release braid bench_peers
  ./dev build optimized braid
  exec /usr/bin/python3 -B bench/peers/compare.py "$PWD/build/optimized/braid" "${@:2}"
fi
revision=$(git rev-parse --verify --quiet "$1^{commit}") || { echo "compare: '$1' is no revision" >&2; exit 2; }
shift
other=build/compare/$revision
if [ ! -d "$other" ]; then
  mkdir -p build/compare
  git worktree prune
  git worktree add --quiet --detach "$other" "$revision"
fi
./dev build release braid bench_peers
"$other/dev" build release braid
exec /usr/bin/python3 -B bench/peers/compare.py "$PWD/$other/build/release/braid" "$@"
