# Braid, Apache-2.0.
#
# `braid simulate`: whole nodes of a cluster in virtual time. The seeds are fixed, so a run is the same on every machine
# and on every try, until the broker changes.
import collections
import itertools
import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

BINARY = os.environ["BRAID_BINARY"]
ROOT = pathlib.Path(__file__).parents[3]
CHAOS = ROOT / "tests/simulation/chaos.yaml"
# And their shares of the seeds; the last ten come on top.
MIXTURES = {CHAOS.with_stem(name): share for name, share in
            {"chaos": 0.25, "dense": 0.39, "spread": 0.15, "seldom": 0.1, "moving_leaders": 0.1, "crowd": 0.01, "fleet": 0.05, "torn": 0.05,
             "leftovers": 0.05, "groups": 0.15, "apart": 0.1, "low_disks": 0.1, "interest": 0.1,
             "spread_state": 0.1, "stores": 0.5, "logins": 0.5}.items()}
UNDISTURBED = [CHAOS.with_stem(name) for name in ("sessions_stay", "queues_stay", "transfers", "moving_state")]
# These have tests of their own, with more seeds.
IN_TURN, AT_PROMOTION = CHAOS.with_stem("cut_off_in_turn"), CHAOS.with_stem("cut_off_at_promotion")
PAGE = (ROOT / "docs/reference/simulation.md").read_text()
SEEDS = int(os.environ.get("BRAID_SEEDS") or (10000 if os.environ.get("BRAID_LONG") else
                                              200 if os.environ.get("BRAID_OPTIMIZED") == "1" else 10))

CLIENTS = """
shards: 8
duration: 8s
topics: {orders: 1}
clients:
  - {name: shop, protocol: kafka, publish: orders, count: 10}
  - {name: billing, protocol: kafka, subscribe: orders}
  - {name: pump, protocol: mqtt, publish: plant/pump, count: 10}
  - {name: panel, protocol: mqtt, subscribe: 'plant/#'}
"""
BUSY = """
shards: 8
duration: 22s
topics: {orders: 3}
clients:
  - {name: shop, protocol: kafka, publish: orders, every: 200ms}
  - {name: billing, protocol: kafka, subscribe: orders}
  - {name: pump, protocol: mqtt, publish: plant/pump, every: 200ms}
  - {name: panel, protocol: mqtt, subscribe: 'plant/#'}
  - {name: boss, protocol: amqp, publish: jobs, every: 200ms}
  - {name: worker, protocol: amqp, subscribe: jobs}
"""


def first_served(events, since_ms, *clients):
    return min(event["ms"] for event in events
               if event["event"] in ("acknowledged", "received") and event["client"] in clients and event["ms"] > since_ms)


class Simulation(unittest.TestCase):
    def simulate(self, scenario, *options, code=0):
        if isinstance(scenario, str):
            file = self.enterContext(tempfile.NamedTemporaryFile("w", suffix=".yaml"))
            file.write(scenario)
            file.flush()
            scenario = file.name
        done = subprocess.run([BINARY, "simulate", *options, scenario], capture_output=True, text=True,
                              timeout=600 + 10 * SEEDS)
        self.assertEqual(done.returncode, code,
                         "\n".join(re.findall(r'.*"passed":false.*', done.stdout)) + done.stderr[-4000:])
        return done.stderr if code == 2 else done.stdout

    def log(self, scenario, *options):
        return subprocess.run([BINARY, "simulate", *options, "/dev/stdin"], input=scenario, capture_output=True, text=True, check=True).stderr

    def events(self, *arguments, **options):
        return [json.loads(line) for line in self.simulate(*arguments, **options).splitlines()]

    def broken_rules(self, scenario):
        return {violation.split(":")[0] for violation in self.events(scenario, code=1)[-1]["violations"]}

    def test_no_mixture_of_faults_breaks_a_promise(self):
        for scenario, share in MIXTURES.items():
            with self.subTest(scenario.name):
                shows = {"apart": "kept_elsewhere"}.get(scenario.stem)
                seeds = max(round(share * SEEDS), 3 if shows else 1)  # faults may leave no peace for that
                *verdicts, total = self.events(scenario, f"--seeds=1..{seeds}")
                struck = sum((collections.Counter(verdict["faults"]) for verdict in verdicts), collections.Counter())
                print(total, dict(struck))
                self.assertEqual((len(verdicts), total["failed"]), (seeds, []))
                idle = [verdict["seed"] for verdict in verdicts if not (verdict["acknowledged"] and verdict["received"])]
                self.assertLessEqual(len(idle), seeds // 20, idle)  # Faults may leave a late subscriber no time.
                if shows:
                    self.assertGreater(sum(verdict[shows] > 0 for verdict in verdicts), seeds / 2)

    def test_clients_of_healthy_nodes_stay_undisturbed(self):
        seeds = SEEDS // len(UNDISTURBED) if os.environ.get("BRAID_LONG") else min(SEEDS // 3 + 1, 12)
        for scenario in UNDISTURBED:
            with self.subTest(scenario.name):
                *verdicts, total = self.events(scenario, f"--seeds=1..{seeds}")
                self.assertEqual((len(verdicts), total["failed"]), (seeds, []))

    def test_faults_that_were_found_stay_mended(self):
        for scenario in set(CHAOS.parent.glob("*.yaml")) - {*MIXTURES, *UNDISTURBED, IN_TURN, AT_PROMOTION}:
            with self.subTest(scenario.name):
                self.simulate(scenario, f"--seeds=1..{min(SEEDS // 3 + 1, 12)}")

    def test_tiny_portions_reach_the_broker(self):
        """No log of state is large enough for a snapshot otherwise."""
        def has_snapshots(portion):
            return "replaced by a snapshot" in self.log(f"{BUSY}portion: {portion}\n", "--set=log.level=debug")

        self.assertEqual((has_snapshots(0), has_snapshots(2)), (False, True))
        self.assertIn("0, or at least 2", self.simulate(CLIENTS + "portion: 1\n", code=2))

    def test_tiered_records_are_read_from_the_object_store(self):
        def requests(readers):
            return self.events(f"""
shards: 2
duration: 6s
settings: {{storage.retention_check_interval: 300ms, tier.upload_interval: 300ms, storage.tail_cache_bytes: 0}}
topics: {{orders: 1}}
tiered: orders
clients: [{{name: shop, protocol: kafka, publish: orders}}{readers}]
""")[-1]["store_requests"]

        unread, read = requests(""), requests(", {name: billing, protocol: kafka, subscribe: orders}")
        self.assertGreater(unread["put"], 3)
        self.assertLessEqual(unread["get"], unread["put"])  # The end of each object is read back.
        self.assertGreater(read["get"], read["put"])

    def test_nothing_is_acknowledged_while_the_object_store_hangs(self):
        events = self.events("""
nodes: 1
shards: 2
duration: 9s
settings: {tier.timeout: 1s}
topics: {clicks: 1}
in_objects: clicks
clients: [{name: site, protocol: kafka, publish: clicks}, {name: counter, protocol: kafka, subscribe: clicks}]
faults: [{at: 4s, do: hang_store, for: 3s}]
""")
        times = [event["ms"] for event in events if event["event"] == "acknowledged"]
        self.assertLess(min(times), 4000)
        self.assertEqual([ms for ms in times if 4200 < ms < 7000], [])
        self.assertGreater(events[-1]["store_requests"]["failed"], 0)

    def test_denied_clients_are_found_out_where_nobody_is_checked(self):
        for protocol, address in (("mqtt", "orders/a"), ("kafka", "orders"), ("amqp", "jobs"), ("rocketmq", "orders"),
                                  ("streams", "orders/a")):
            scenario = f"""
login: true
shards: 2
duration: 5s
topics: {{orders: 1}}
clients:
  - {{name: writer, protocol: {protocol}, publish: {address}}}
  - {{name: reader, protocol: {protocol}, subscribe: {address}}}
  - {{name: stranger, protocol: {protocol}, subscribe: {address}, denied: acls}}
"""
            with self.subTest(protocol):
                self.assertGreater(self.events(scenario)[-1]["received"], 10)
                verdict = self.events(scenario, "--set=security.authentication=off", code=1)[-1]
                self.assertIn("leaked", {violation.split(":")[0] for violation in verdict["violations"]})

    def test_a_seed_gives_the_same_bytes_with_logins_and_stores(self):
        for name in ("logins", "stores"):
            first, second = (self.simulate(CHAOS.with_stem(name), "--seed=4") for _ in range(2))
            self.assertEqual(first, second)

    def test_compaction_runs_and_dead_letters_come(self):
        events = self.events("""
shards: 4
duration: 8s
settings: {storage.retention_check_interval: 100ms}
topics: {stock: 1}
clients:
  - {name: store, protocol: kafka, publish: stock, keys: 2, every: 50ms}
  - {name: catalogue, protocol: kafka, subscribe: stock}
  - {name: boss, protocol: amqp, publish: jobs}
  - {name: worker, protocol: amqp, subscribe: jobs, dead_letters: failed}
  - {name: mender, protocol: amqp, subscribe: failed}
""")

        def values(client, kind):
            return {event["value"] for event in events if (event.get("client"), event["event"]) == (client, kind)}

        self.assertGreater(events[-1]["compacted"], len(values("store", "acknowledged")) / 3)
        self.assertGreater(events[-1]["rejected"], 0)
        self.assertEqual(values("mender", "received"), values("worker", "rejected"))

    def test_groups_of_each_kind_read_on_behind_a_crash_and_offsets_in_memory_leap(self):
        events = self.events("""
shards: 4
duration: 16s
settings: {kafka.group_initial_rebalance_delay: 200ms, kafka.share_delivery_count_limit: 1000, kafka.share_record_lock_duration: 1s}
topics: {orders: 2, ticks: 1}
in_memory: ticks
clients:
  - {name: shop, protocol: kafka, publish: orders}
  - {name: packer$i, times: 2, protocol: kafka, subscribe: orders, group: packers, member: share}
  - {name: clerk$i, times: 3, protocol: kafka, subscribe: orders, group: clerks, member: classic}
  - {name: clock, protocol: kafka, publish: ticks}
  - {name: dial, protocol: kafka, subscribe: ticks}
faults: [{at: 8s, do: crash, node: leader}]
""")

        def of(kind, to, name):
            return [event[name] for event in events if (event["event"], event.get("to")) == (kind, to)]

        self.assertGreater(max(of("accepted", "orders", "ms")), 8000)
        self.assertTrue(any(event.get("again") for event in events if event.get("client", "").startswith("packer")))
        self.assertGreater(len(set(of("committed", "orders", "generation"))), 1)
        self.assertLessEqual({0, 1_000_000}, set(of("acknowledged", "ticks", "offset")))

    def test_each_term_of_a_data_node_is_one_event_also_when_it_follows_itself(self):
        """By that the checker knows that what was in memory has gone."""
        def leaders(nodes, fault):
            events = self.events(f"{CLIENTS}faults: [{{at: 4s, do: {fault}, node: 1, for: 100ms}}]", f"--nodes={nodes}")
            return [event["node"] for event in events if event["event"] == "leads"]

        self.assertEqual((leaders(1, "kill"), leaders(1, "pause")), ([1, 1], [1]))
        self.assertIn(leaders(3, "transfer"), ([1, 2], [1, 3]))

    def test_two_keepers_are_healthy_only_while_the_second_has_all(self):
        events = self.events("""
shards: 8
duration: 18s
topics: {orders: 1}
clients: [{name: shop, protocol: kafka, publish: orders}]
faults:
  - {at: 4s, do: request, node: 1, line: GET /api/v1/cluster}
  - {at: 5s, do: hang_disk, node: 2, for: 9s}
  - {at: 13s, do: request, node: 1, line: GET /api/v1/cluster}
  - {at: 17s, do: request, node: 2, line: GET /api/v1/cluster}
""", "--nodes=2")
        said = [json.loads(event["value"]) for event in events if event.get("to") == "GET /api/v1/cluster"]
        self.assertEqual([(each["state"], each["nodes"][1]["shards"]) for each in said],
                         [("healthy", "in sync"), ("degraded", "behind"), ("healthy", "in sync")])

    def test_a_data_node_whose_disk_fails_while_it_makes_way_answers_on_its_admin_port(self):
        """The seed chooses what fails, and when it is found. A node that cannot open its journals ends."""
        for seed in range(1, 7):
            events = self.events("""
shards: 8
duration: 9s
topics: {orders: 1}
clients: [{name: shop, protocol: kafka, publish: orders, count: 1, node: 1}]
faults:
  - {at: 5s, do: transfer, node: 2}
  - {at: 5025ms, do: fail_disk, node: 1, for: 4s}
  - {at: 8s, do: request, node: 1, line: GET /healthz}
  - {at: 8400ms, do: request, node: 1, line: GET /healthz}  # The port is closed while the node restarts.
""", f"--seed={seed}")
            self.assertTrue(any(event.get("to") == "GET /healthz" or event["event"] == "ended" for event in events), seed)

    def test_a_seed_gives_the_same_bytes_and_another_does_not(self):
        first, again, other = (self.simulate(CHAOS, f"--seed={seed}") for seed in (2, 2, 3))
        self.assertEqual(first, again)
        self.assertNotEqual(first.splitlines()[:-1], other.splitlines()[:-1])
        self.assertEqual(self.simulate(CHAOS, "--seeds=1..2").splitlines()[1], first.splitlines()[-1])

    def test_the_example_of_the_page_does_what_it_says(self):
        events = self.events(re.search(r"```yaml\n(.*?)```", PAGE, re.S)[1], "--nodes=3", "--seed=7")

        def values(client, kind):
            return [event["value"] for event in events if (event.get("client"), event["event"]) == (client, kind)]

        readings = [f'{{"n": {n}}}' for n in range(1, 61)]
        self.assertEqual(values("pump", "acknowledged"), readings)
        self.assertEqual(values("panel", "received"), readings)
        self.assertEqual(values("archive", "received")[-60:], readings)
        self.assertEqual(set(values("worker", "received")), set(values("boss", "sent")))
        self.assertEqual(len({event["node"] for event in events if event["event"] == "leads"}), 2)
        self.assertIn("healthy", values("operator", "answered")[-1])

    def test_each_kind_of_fault_of_the_page_is_outlived(self):
        kinds = re.search(r"one of (.*); not", self.simulate(CLIENTS + "faults: [{at: 1s, do: x}]", code=2))[1].split(", ")
        for kind in kinds:
            self.assertIn(f"`{kind}`", PAGE)
        kinds.sort(key="put_back".__eq__)  # it takes its time, and two nodes must not lose their data at once
        faults = [f"{{at: {4 + 3 * i}s, do: {kind}, node: leader, for: 1500ms}}" for i, kind in enumerate(kinds)]
        scenario = CLIENTS.replace("8s", f"{5 + 3 * len(kinds)}s").replace("count: 10", "every: 500ms")
        verdict = self.events(scenario + f"faults: [{', '.join(faults)}]")[-1]
        self.assertEqual(verdict["faults"], dict.fromkeys(kinds, 1))

    def test_a_data_node_that_is_cut_off_gives_no_session_to_who_may_have_been_with_the_next(self):
        events = self.events(CLIENTS.replace("8s", "12s") +
                             "  - {name: phone, protocol: mqtt, subscribe: 'plant/#', node: 1, away: 200ms}\n"
                             "faults: [{at: 3s, do: isolate, node: 1, for: 4s}]")
        self.assertEqual(next(event["node"] for event in events if event["event"] == "leads"), 1)
        connected = [event["ms"] for event in events if (event.get("client"), event["event"]) == ("phone", "connected")]
        self.assertEqual([ms for ms in connected if 3100 < ms < 7000], [])
        self.assertTrue(min(connected) < 3000 and max(connected) > 7000)

    def test_a_data_node_that_is_cut_off_one_way_acknowledges_nothing_that_its_successor_would_keep(self):
        for kind in ("mute", "deafen"):
            with self.subTest(kind):
                self.simulate(CHAOS.with_stem("cut_off_and_asked").read_text().replace("isolate", kind), "--seeds=1..4")

    def test_a_data_node_whose_links_fail_in_turn_acknowledges_nothing_that_its_successor_would_keep(self):
        self.simulate(IN_TURN, "--seeds=1..16")

    def test_a_data_node_that_is_cut_off_as_it_begins_acknowledges_nothing_that_its_successor_would_keep(self):
        self.simulate(AT_PROMOTION, "--seeds=1..40")

    def test_the_loss_of_one_follower_does_not_hold_up_the_data_nodes_clients(self):
        """Neither when its lanes rest, as they do here, nor when the catalog has to elect."""
        scenario = """
shards: 4
duration: 14s
clients: [{name: pump, protocol: mqtt, publish: plant/pump, every: 50ms, node: 1}]
"""
        for kind, node, seed in itertools.product(("kill", "pause"), (2, 3), (1, 2, 3)):
            events = self.events(scenario + f"faults: [{{at: 8s, do: {kind}, node: {node}, for: 5s}}]", f"--seed={seed}")
            times = [event["ms"] for event in events if event["event"] == "acknowledged" and 5000 < event["ms"] < 13000]
            self.assertLess(max(b - a for a, b in itertools.pairwise([5000, *times, 13000])), 200, (kind, node, seed))

    def test_all_clients_go_on_while_the_fault_of_one_node_lasts(self):
        """The verdict asks for that only behind the healing. A node that is cut off keeps its clients on purpose."""
        kinds = ("crash", "stop", "pause", "hang_disk", "fail_disk", "fill_disk", "drain")
        for kind, node, seed in itertools.product(kinds, (1, 2), (1, 2)):
            with self.subTest(kind, node=node, seed=seed):
                events = self.events(BUSY + f"faults: [{{at: 3s, do: {kind}, node: {node}, for: 19s}}]", f"--seed={seed}")
                for client in re.findall(r"name: (\w+)", BUSY):
                    self.assertLess(first_served(events, 18000, client), 22000, client)

    def test_each_lent_partition_gets_a_leader_while_a_cut_lasts(self):
        scenario = """
shards: 8
duration: 24s
disk_delay: [3ms, 30ms, 150ms]
delay: [2ms, 20ms]
topics: {a: 1, b: 1, c: 1, d: 1}
clients:
""" + "".join(f"  - {{name: {name}, protocol: kafka, publish: {name}}}\n" for name in "abcd")
        for kind, seed in itertools.product(("cut", "isolate", "mute", "deafen", "split"), range(1, SEEDS // 50 + 2)):
            with self.subTest(kind, seed=seed):
                events = self.events(scenario + f"faults: [{{at: 7s, do: {kind}, node: any, for: 16s}}]", f"--seed={seed}")
                for client in "abcd":
                    self.assertLess(first_served(events, 19000, client), 23000, client)

    def test_a_data_node_whose_disk_hangs_is_succeeded_within_two_seconds(self):
        for seed in range(1, 6):
            events = self.events(BUSY + "faults: [{at: 5s, do: hang_disk, node: 1, for: 10s}]", f"--seed={seed}")
            self.assertLessEqual([event["ms"] for event in events if event["event"] == "leads"][1], 7000)

    def test_no_shard_waits_to_be_handed_to_a_dead_node(self):
        """Those that are left elect leaders by themselves, before the catalog has named a successor."""
        faults = "faults: [{at: 3s, do: kill, node: 1, for: 12s}, {at: 3s, do: isolate, node: 2, for: 3s}]"
        faults += "\nsettings: {cluster.spread_leaders: false}"  # An assigned shard also waits for its leader's fence.
        for seed in range(1, 13):
            events = self.events(BUSY + faults, f"--seed={seed}")
            appointed_ms = [event["ms"] for event in events if event["event"] == "leads"][1]
            self.assertLess(first_served(events, appointed_ms, "pump", "boss") - appointed_ms, 2000, seed)

    def test_what_the_admin_port_publishes_while_a_successor_begins_reaches_stored_sessions(self):
        requests = [f"""{{at: {4400 + 7 * n}ms, do: request, node: {2 + n % 2}, line: POST /api/v1/mqtt/messages,
                          body: '{{"name": "plant/valve", "value": "turn {n}", "qos": 1}}'}}""" for n in range(20)]
        scenario = CLIENTS + f"""ignore: [invented]\ndisk_delay: 30ms\nsettings: {{storage.tail_cache_bytes: 0}}
faults: [{{at: 4s, do: kill, node: 1, for: 4s}}, {", ".join(requests)}]"""
        answered = 0
        for seed in range(1, 13):  # what is passed to the dead node before it is missed has no answer
            events = self.events(scenario, f"--seed={seed}")
            answers = [event["status"] for event in events if event.get("to") == "POST /api/v1/mqtt/messages"]
            turns = {event["value"] for event in events if event["event"] == "received" and event["to"] == "plant/valve"}
            self.assertEqual(answers, [201] * len(turns), seed)
            answered += len(answers)
        self.assertGreaterEqual(answered, 20)

    def test_what_a_deposed_data_node_was_about_to_define_does_not_turn_up_behind_its_successor(self):
        """It has been told that it still leads, and stands still before its proposal leaves it."""
        faults = [{"at": f"{ms}ms", "do": "request", "node": 1, "line": f"PUT /api/exchanges/%2F/x{ms}",
                   "body": '{"type": "direct", "durable": true}'} for ms in range(3900, 4000, 4)]
        faults += [{"at": "4s", "do": "pause", "node": 1, "for": "5s"}, {"at": "14s", "do": "stop", "node": "leader", "for": "1s"}]
        faults += [{"at": at, "do": "request", "node": 2, "line": "GET /api/exchanges/%2F"} for at in ("13s", "20s")]
        for seed in range(1, 13):
            events = self.events(f"{CLIENTS.replace('8s', '21s')}faults: {json.dumps(faults)}\n", f"--seed={seed}")
            before, behind = ({each["name"] for each in json.loads(event["value"])} for event in events
                              if event["event"] == "answered" and event["to"].startswith("GET"))
            self.assertEqual(before, behind, seed)

    def test_a_node_that_stops_takes_no_more_from_publishers_that_never_pause(self):
        """Some publish of theirs always waits for the disk. To read on would be to wait until the node loses patience."""
        for nodes, (protocol, address) in itertools.product((1, 3), (("mqtt", "plant/pump"), ("amqp", "jobs"))):
            with self.subTest(protocol, nodes=nodes):
                events = self.events(f"""
nodes: {nodes}
shards: 4
duration: 10s
disk_delay: 30ms
topics: {{plant: 1}}
clients: [{{name: pump, protocol: {protocol}, publish: {address}, every: 10ms, node: 1}}]
faults: [{{at: 4s, do: stop, node: 1, for: 6s}}]
""")
                self.assertEqual([event["text"] for event in events if event["event"] == "ended"], ["exit code 0"])
                self.assertEqual([event for event in events if event["event"] == "refused"], [])

    def test_a_node_that_stops_waits_for_no_loan_once_it_has_given_the_catalog_up(self):
        """Node 1 leads what node 2 had borrowed, and then finds no leader of the catalog to say so."""
        for at in (3000, 3750, 4250):
            said = self.log(f"""
shards: 8
duration: 9s
topics: {{orders: 8}}
clients: [{{name: shop, protocol: kafka, publish: orders, count: 10}}]
faults:
  - {{at: {at}ms, do: pause, node: 2}}
  - {{at: {at + 400}ms, do: pause, node: 3}}
  - {{at: {at + 600}ms, do: stop, node: 1}}
""", "--seed=1", "--set=log.level=debug")
            given_up_ms, gone_on_ms = (int(re.search(rf"(\d+) n1 .*{words}", said)[1])
                                       for words in ("the node is shutting down", "shutdown: notify groups"))
            self.assertLess(gone_on_ms, given_up_ms + 100, at)

    def test_a_node_that_stops_confirms_the_publish_that_it_has_waited_for(self):
        events = self.events("""
nodes: 1
shards: 4
duration: 8s
disk_delay: 100ms
clients: [{name: boss, protocol: amqp, publish: jobs, every: 400ms}]
faults: [{at: 4808ms, do: stop, node: 1, for: 2s}]
""")
        kinds = [event["event"] for event in events]
        self.assertEqual(kinds[kinds.index("fault") - 1:][:4], ["sent", "fault", "acknowledged", "disconnected"])

    def test_a_data_node_that_starts_anew_leaves_no_admin_request_without_an_answer(self):
        """The answer waits until all have the change, and the lead is passed on as soon as most have."""
        events = self.events(CLIENTS + """faults:
  - {at: 3990ms, do: hang_disk, node: 3, for: 2s}
  - {at: 4s, do: request, node: 1, line: PUT /api/v1/nodes/1/drain}
""")
        self.assertIn([event["status"] for event in events if event.get("to") == "PUT /api/v1/nodes/1/drain"], ([200], [504]))

    def test_what_operators_do_to_a_sound_cluster_logs_no_error_and_no_false_warning(self):
        scenario = BUSY.replace("22s", "12s") + """disk_delay: 30ms
settings: {storage.checkpoint_interval: 1s, storage.tail_cache_bytes: 0}
faults: [{at: 3s, every: 200ms, do: transfer}, {at: 3s, every: 2s, do: stop, for: 1s}]
"""
        for seed in range(1, 7):
            self.assertNotRegex(self.log(scenario, "--set=log.level=warn", f"--seed={seed}"),
                                r" error |written: shutting down|cluster: the node is shutting down| 1\d{3} n.*is being read", seed)

    def test_a_deposed_data_node_does_not_take_the_topic_of_a_stream_that_its_successor_has_declared_again(self):
        """It has deleted the queue, and stands still before the deletion of the topic leaves it."""
        stream = '{"durable": true, "arguments": {"x-queue-type": "stream"}}'
        faults = [{"at": "4s", "do": "pause", "node": 1, "for": "7s"}, {"at": "15s", "do": "request", "node": 2, "line": "GET /api/v1/topics"},
                  {"at": "15s", "do": "request", "node": 2, "line": "GET /api/queues"}]
        streams = {f"s{ms}": ms for ms in range(3900, 4000, 4)}
        for name, ms in streams.items():
            faults += [{"at": at, "do": "request", "node": node, "line": f"PUT /api/queues/%2F/{name}", "body": stream} for at, node in (("3s", 1), ("9s", 2))]
            faults += [{"at": f"{ms}ms", "do": "request", "node": 1, "line": f"DELETE /api/queues/%2F/{name}"}]
        declared = 0
        for seed in range(1, 13):
            events = self.events(f"{CLIENTS.replace('8s', '16s')}faults: {json.dumps(faults)}\n", f"--seed={seed}")
            answers = [event for event in events if event["event"] == "answered" and event["ms"] >= 9000]
            again = {each["to"].rpartition("/")[2] for each in answers if each["to"].startswith("PUT") and each["status"] < 300}
            lists = {each["to"]: json.loads(each["value"]) for each in answers if each["to"].startswith("GET")}
            topics, queues = lists["GET /api/v1/topics"]["topics"], {each["name"] for each in lists["GET /api/queues"]}
            # A deletion that the node finishes only when it wakes up is carried out as a whole. With 503, it may be.
            again -= {each["to"].rpartition("/")[2] for each in answers if each["to"].startswith("DELETE") and each["status"] in (204, 503)} - queues
            self.assertEqual(again - {each["name"] for each in topics}, set(), seed)
            declared += len(again)
        self.assertGreaterEqual(declared, 6 * len(streams))

    def test_the_answer_to_a_deletion_says_what_it_did_whatever_else_is_asked_at_that_time(self):
        made = {"queues/%2F": '{"durable": false}', "exchanges/%2F": '{"type": "fanout"}', "vhosts": "{}",
                "policies/%2F": '{"pattern": "^$", "definition": {"max-length": 1}}'}
        paths = {f"/api/{kind}/n{number}": body for kind, body in made.items() for number in range(20)}
        faults = []
        for number, (path, body) in enumerate(paths.items()):
            ask = {"at": f"{3000 + 20 * number}ms", "do": "request", "node": 1}
            faults += [ask | {"line": f"PUT {path}", "body": body}]
            faults += [ask | {"at": f"{3000 + 20 * number + later}ms", "line": f"DELETE {path}"} for later in (number % 10, number % 10)]
            faults += [ask | {"at": "7s", "line": f"GET {path}"}]
        for seed in range(1, 5):
            said = collections.defaultdict(set)
            for event in self.events(f"{CLIENTS}faults: {json.dumps(faults)}\n", f"--seed={seed}"):
                if event["event"] == "answered":
                    said[event["to"]].add(event["status"])
            for path in paths:
                self.assertIn((said[f"PUT {path}"], said[f"DELETE {path}"], said[f"GET {path}"]),
                              [({201}, {404}, {200}), ({201}, {204, 404}, {404}), ({201}, {204}, {404})], (seed, path))

    def test_no_node_takes_a_topic_before_the_brokers_own_are_made(self):
        """It would lie in their shards, which are never lent."""
        said = self.log(CLIENTS, "--set=log.level=debug")
        self.assertLess(said.index(": 5 topics created"), said.index("kafka on"))

    def test_twice_the_nodes_say_no_more_than_four_times_as_much(self):
        """The catalog's leader tells each node what each has noted. It was five times when they raced for one list, and ten at 32."""
        few, many = (max(self.events(CLIENTS.replace("8s", "4s"), f"--nodes={nodes}")[-1]["sent_bytes"]) for nodes in (9, 18))
        self.assertLess(many, 4 * few)

    def test_a_cluster_that_does_lose_is_found_out(self):
        wiped = "faults: [{at: 6s, do: wipe, node: 1, for: 0}]"
        self.assertLessEqual({"lost", "forgotten"}, self.broken_rules("nodes: 1" + CLIENTS + wiped + "\n"))
        self.events("nodes: 3" + CLIENTS + wiped)

    def test_a_cluster_that_stands_still_is_found_out(self):
        faults = "faults: [{at: 6s, do: wipe, node: 2}, {at: 6s, do: wipe, node: 3}]"
        self.assertEqual(self.broken_rules(CLIENTS + faults), {"stuck"})

    def test_a_mistake_in_a_scenario_is_named_with_its_line(self):
        for more, words in (("colour: red", "line 9: expected one of nodes"),
                            ("  - {name: x, protocol: kafka, publish: none}", "line 9: expected 'none' among the topics"),
                            ("  - {name: x, protocol: amqp, publish: q, qos: 1}", "not 'qos'"),
                            ("  - - {name: x, protocol: kafka, subscribe: orders, member: true}", "with its group"),
                            ("  - {name: x, protocol: kafka, publish: orders, keys: 3}", "only Kafka's producers with keys"),
                            ("in_memory: none", "line 9: expected 'none' among the topics"),
                            ("  - {name: x, protocol: mqtt, subscribe: '#'}\nin_memory: orders", "only Kafka's clients"),
                            ("faults: [{at: 9s, do: crash}]", "within the duration"),
                            ("settings: {node.lops: 1}", "node.lops")):
            self.assertIn(words, self.simulate(CLIENTS.lstrip() + more, code=2))
