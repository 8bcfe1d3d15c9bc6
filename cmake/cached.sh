#!/bin/sh
# Braid, Apache-2.0.
#
# Runs the compiler through ccache, so that all checkouts of a machine share what one of them has compiled.
#   cached.sh CCACHE SOURCE-DIRECTORY COMPILER [ARGUMENTS]
ccache=$1
export CCACHE_BASEDIR="$2" CCACHE_NOHASHDIR=1
shift 2
# Precompiled headers are cached only when their time stamps are not looked at. And only by the bytes of their files
# (DEPEND), not by what the preprocessor leaves: to `#pragma once` a header with a new comment is another one.
export CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime CCACHE_DEPEND=1
# A header is named as `.gch` only where it is made. If the old one is still there, ccache files the new one under another
# key than a fresh checkout does. No two of them have the same bytes, so that one would compile all its users again.
for word in "$@"; do
  case "$word" in *.gch) rm -f "$word" ;; esac
done
exec "$ccache" "$@"
