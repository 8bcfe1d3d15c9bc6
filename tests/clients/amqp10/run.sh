#!/bin/sh
# Braid, Apache-2.0.
#
# Compiles the tests of one language against its client, and runs them.
#   run.sh CACHE java|go|cpp
set -eu
cache=$1
cd "$(dirname "$0")"
made=$(mktemp -d)
trap 'rm -rf "$made"' EXIT
case "$2" in
  java)
    javac -J-XX:TieredStopAtLevel=1 -nowarn -cp "$cache/jars/*" -d "$made" ./*.java
    java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp "$made:$cache/jars/*" org.junit.platform.console.ConsoleLauncher \
      execute --disable-banner --disable-ansi-colors --details=tree --fail-if-no-tests --scan-classpath="$made"
    ;;
  go)
    # From 1.21 on Go fetches the version that a module needs. Debian 12 has 1.19.
    [ -n "$(go env GOTOOLCHAIN)" ] || { echo "skipped: RabbitMQ's client needs Go 1.21 or later on the path"; exit 77; }
    cd go && go test -count=1 -vet=off -v .
    ;;
  cpp)
    g++ -std=c++20 proton_client.cpp -lqpid-proton-cpp -o "$made/client"
    "$made/client" "$BRAID_HOST:$BRAID_AMQP"
    ;;
esac
