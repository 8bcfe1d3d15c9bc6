#!/bin/sh
# Braid, Apache-2.0.
#
# Runs the compiler for a result that ccache does not have, and records its CPU time for `./dev build --report`.
#   compile.sh COMPILER [ARGUMENTS]

# Clang makes the paths in a precompiled header absolute. With this name for the build folder, they hold in any checkout.
PWD=/proc/self/cwd "$@" || exit
times >"$BRAID_CPU_TIME_FILE"
