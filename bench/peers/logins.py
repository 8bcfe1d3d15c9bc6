#!/usr/bin/env python3
# Braid, Apache-2.0.
#
# `./dev bench logins`: a broker on one core is started anew, and a crowd with a password each connects at once, twice;
# then one with TLS handshakes. Others publish meanwhile, and say how long they waited.
import argparse
import base64
import concurrent.futures
import http.client
import json
import pathlib
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))
import brokers
import measure
from sessions import LOAD, OTHERS, PORT

PASSWORD = "secret-of-"
AT_ONCE = 32
HANDSHAKES = brokers.BUILD / "bench/peers/handshakes"


def make_users(broker, names):
    headers = {"Content-Type": "application/json", "Authorization": "Basic " + base64.b64encode(b"admin:admin").decode()}

    def post(path, bodies):
        connection = http.client.HTTPConnection("127.0.0.1", broker.port_of("http"))
        for body in bodies:
            connection.request("POST", f"/api/v1/{path}", json.dumps(body), headers)
            answer = connection.getresponse()
            said = answer.read()
            if answer.status >= 300:
                raise measure.Failed(said)

    post("rules", [{"add": [dict(effect="allow", subject="*", verb="all", resource="mqtt:bench/#")]}])
    users = [dict(name=name, password=PASSWORD + name) for name in names]
    with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
        list(pool.map(lambda first: post("users", users[first::AT_ONCE]), range(AT_ONCE)))


def crowd(title, broker, window_s, count, **how):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        others = pool.submit(measure.generate, OTHERS, dict(port=PORT, qos=1, publishers=10, subscribers=10, topics=10, window=1000,
                                                            rate=500, warmup=1, seconds=window_s, **how), "1", broker.roots())
        time.sleep(1.2)
        before = measure.usage(broker.roots())[0]
        load, more = (HANDSHAKES, {}) if "tls" in how else (LOAD, dict(do="arrive", stay=3, **how))
        events = measure.generate(load, dict(port=PORT, count=count, **more), "1", broker.roots())
    came, waited = events["result"], others.result()["result"]
    print(f"{came['count']:,} {title}: {came['seconds']:.1f} s, {came['broker_cpu_s'] - before:.1f} s of the broker's CPU; "
          f"the others in {window_s} s: p99 {waited['p99_us'] / 1000:.0f} ms, longest {waited['max_us'] / 1000:.0f} ms", flush=True)


def main():
    parser = argparse.ArgumentParser(prog="./dev bench logins")
    parser.add_argument("--clients", type=int, default=19_800, help="default 19,800: as many as 20,000 descriptors allow")
    count = parser.parse_args().clients
    subprocess.run(["go", "build", "-o", HANDSHAKES, brokers.ROOT / "bench/peers/handshakes.go"], check=True)
    broker = brokers.Braid()
    with tempfile.TemporaryDirectory(prefix="braid-logins-") as directory:
        def start(cores):
            broker.stop()
            broker.start(pathlib.Path(directory), PORT, "mqtt", "memory", cores)

        try:
            broker.more = ("security.authentication=required", "security.admin_password=admin")
            start("0-1")
            make_users(broker, [f"device-{n}" for n in range(count)] + [f"bench-{role}{n}" for role in "ps" for n in range(10)])
            start("0")
            crowd("with a password each", broker, 25, count, password=PASSWORD)
            time.sleep(2)
            crowd("again", broker, 4, count, password=PASSWORD)
            broker.more, broker.tls = (), True
            start("0")
            for _ in range(3):
                came = measure.generate(HANDSHAKES, dict(port=PORT, count=min(count, 5000)), "1", broker.roots())["result"]
                print(f"{came['count']:,} handshakes, and nothing else: {came['seconds']:.1f} s", flush=True)
                time.sleep(2)
                crowd("handshakes", broker, 5, min(count, 5000), tls=1)
                time.sleep(2)
        finally:
            broker.stop()


if __name__ == "__main__":
    main()
