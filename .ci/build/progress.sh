#!/usr/bin/env bash
# Braid, Apache-2.0.
#
# Runs ninja, and adds the remaining time to its lines of progress.
#   progress.sh BUILD-FOLDER [ARGUMENTS OF NINJA]
#
# Steps differ a hundredfold, so their number says little. Each gets a weight, in bytes of unoptimized source code, and the
# time that the finished weight has taken gives the speed of this machine.
set -euo pipefail
folder=$1
shift

ninja --quiet -C "$folder" build.ninja | { grep -v '^ninja: ' || true; }
declare -A batch_bytes
while read -r object bytes; do batch_bytes[$object]=$bytes; done <"$folder/batch_sizes.txt"

# weigh DESCRIPTION: sets `weight`. The constants are fitted to the CPU times of a whole build.
weigh() {
  local bytes=${batch_bytes[${1##*/}]:-0}
  case "$1" in *\ actors/* | *\ cluster/* | *\ tests/*) bytes=$((bytes * 7 / 4)) ;; esac  # they have more templates
  case "$1" in
    *_hot.dir/*) weight=$((50000 + 3 * bytes)) ;;
    *.?ch) weight=120000 ;;
    *.o) weight=$((25000 + bytes)) ;;
    *) weight=2000 ;;
  esac
}

# Under its own name, a dry run of the manifest would stop at the step that checks whether CMake must run.
ln -sf build.ninja "$folder/dry_run.ninja"
total=0
while IFS= read -r line; do
  weigh "$line"
  total=$((total + weight))
done < <(NINJA_STATUS='[%f/%t] ' ninja -C "$folder" -f dry_run.ninja -n "$@" 2>/dev/null | grep '^\[')

# Shows ninja's output. On a terminal, each line of progress replaces the one before.
show() {
  local line finished=0 began=$SECONDS left estimate is_open=false
  while IFS= read -r line; do
    if [[ ! "$line" =~ ^\[[0-9]+/[0-9]+\]\  ]]; then
      ! $is_open || echo
      is_open=false
      # The compiler reaches a source through a link in the build folder. Its messages get the source's own path.
      if [[ "$line" =~ ^(In\ file\ included\ from\ )?(/proc/self/cwd/)?rooms/([a-z0-9_]+)/(.*) ]]; then
        line=${BASH_REMATCH[1]}$PWD/$([ "${BASH_REMATCH[3]}" != interface ] || echo include/)${BASH_REMATCH[4]}
      fi
      printf '%s\n' "$line"
      continue
    fi
    weigh "$line"
    finished=$((finished + weight))
    left=$((finished < total ? (SECONDS - began) * (total - finished) / finished : 0))
    if ((SECONDS - began < 5 || finished * 50 < total)); then estimate=""
    elif ((left < 60)); then estimate=", less than a minute left"
    else estimate=", about $(((left + 30) / 60)) min left"
    fi
    line="${line%%]*}$estimate]${line#*]}"
    if [ -t 1 ]; then
      printf '\r\033[?7l%s\033[K\033[?7h' "$line"
      is_open=true
    else
      printf '%s\n' "$line"
    fi
  done
  ! $is_open || echo
}
NINJA_STATUS='[%f/%t] ' ninja -C "$folder" "$@" | show
