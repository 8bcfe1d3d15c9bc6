#!/bin/sh
# Braid, Apache-2.0.
#
# Runs the compiler through ccache, so that all checkouts of a machine share what one of them has compiled.
#   cached.sh CCACHE SOURCE-DIRECTORY BUILD-DIRECTORY COMPILER [ARGUMENTS]
ccache=$1 build=$3
export CCACHE_BASEDIR="$2" CCACHE_NOHASHDIR=1 CCACHE_PREFIX="${0%/*}/compile.sh"
shift 3
# Precompiled headers are cached only when their time stamps are not looked at. And only by the bytes of their files
# (DEPEND), not by what the preprocessor leaves: to `#pragma once` a header with a new comment is another one.
export CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime CCACHE_DEPEND=1
before=
for word in "$@"; do
  shift
  # ccache makes paths relative only for its key, but the compiler writes them into precompiled headers too.
  case "$word" in
    "$build"/*) word=${word#"$build"/} ;;
    "-I$build"/*) word=-I${word#"-I$build"/} ;;
  esac
  # If the old precompiled header is still there, ccache files the new one under another key than a fresh checkout does.
  # A result from the cache has no CPU time, so that of the old result goes too.
  if [ "$before" = -o ]; then
    export BRAID_CPU_TIME_FILE="$word.cpu"
    rm -f "$word" "$word.cpu"
  fi
  before=$word
  set -- "$@" "$word"
done
exec "$ccache" "$@"
