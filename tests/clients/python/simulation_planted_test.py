# Braid, Apache-2.0.
#
# Shows that the simulator finds faults: each test puts one bug into the broker, and a scenario has to reveal it within
# 200 seeds. Each bug is of a kind that Braid has had.
#
# Only the changed file is compiled. It is linked ahead of the build's own objects, so its definitions replace theirs.
# If the compiler has inlined the function elsewhere, the bug has no effect, and its test fails.
import json
import os
import pathlib
import shlex
import signal
import subprocess
import tempfile
import unittest

BINARY = pathlib.Path(os.environ["BRAID_BINARY"])
BUILD = BINARY.parent
ROOT = pathlib.Path(__file__).resolve().parents[3]
MOST_SEEDS = 200


def compile_command_of(source):
    """Returns the command for that file, or for the batch that includes it."""
    for entry in json.loads((BUILD / "compile_commands.json").read_text()):
        file = pathlib.Path(entry["file"])
        if file == ROOT / source or (file.parent.name == "batches" and f'"{source}"' in file.read_text()):
            return shlex.split(entry["command"])
    raise LookupError(f"the build does not compile {source}")


def with_option(command, option, value):
    at = command.index(option) + 1
    return [*command[:at], str(value), *command[at + 1:]]


class PlantedBugs(unittest.TestCase):
    def build_with(self, source, right, wrong):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir=BUILD)))
        text = (ROOT / source).read_text()
        self.assertEqual(text.count(right), 1, f"{source} has changed, so the bug needs a new place")
        (folder / "bug.cpp").write_text(text.replace(right, wrong))
        compiling = with_option(compile_command_of(source), "-c", folder / "bug.cpp")
        subprocess.run([*with_option(compiling, "-o", folder / "bug.o"), "-w"], cwd=BUILD, check=True)
        steps = subprocess.check_output(["ninja", "-t", "commands", "-s", BINARY.name], cwd=BUILD, text=True)
        linker, *arguments = with_option(shlex.split(steps.split(" && ")[1]), "-o", folder / "braid")
        subprocess.run([linker, "-Wl,--allow-multiple-definition", folder / "bug.o", *arguments], cwd=BUILD, check=True)
        return folder / "braid"

    def find_failure(self, binary, scenario, rule):
        with subprocess.Popen([binary, "simulate", f"--seeds=1..{MOST_SEEDS}", scenario], stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL, start_new_session=True) as run:
            try:
                for verdict in map(json.loads, run.stdout):
                    if any(each.startswith(f"{rule}:") for each in verdict.get("violations", ())):
                        return verdict
            finally:
                os.killpg(run.pid, signal.SIGKILL)
        self.fail(f"no seed of {scenario.name} breaks the rule {rule}")

    def assert_found(self, name, rule, source, right, wrong):
        scenario = ROOT / f"tests/simulation/{name}.yaml"
        verdict = self.find_failure(self.build_with(source, right, wrong), scenario, rule)
        print(f"seed {verdict['seed']} of {name}: {verdict['violations'][0]}")
        # The bug is the cause only if this seed passes without it.
        subprocess.run([BINARY, "simulate", f"--seed={verdict['seed']}", scenario], capture_output=True, check=True)

    def test_a_write_is_acknowledged_before_it_is_replicated(self):
        self.assert_found("dense", "lost", "cluster/raft/replication.cpp",
                          "return synced_at(id) >= index;",
                          "return index <= synced_at(self_) || synced_at(id) >= index;")

    def test_a_producer_s_repeated_batch_is_stored_again(self):
        self.assert_found("stores", "doubled", "persistence/journal/producer_state.cpp",
                          ".duplicate = true,", ".duplicate = false,")

    def test_a_fetch_does_not_name_aborted_transactions(self):
        self.assert_found("stores", "aborted", "actors/kafka/fetch_work.cpp",
                          "if (!read.aborted.empty()) add_aborted(source, read.aborted);", "")

    def test_a_new_leader_forgets_which_messages_of_qos_2_it_has(self):
        self.assert_found("numbered_alike", "doubled", "actors/log/partition/partition.cpp",
                          "if (!request.once.again || !is_stored(request)) {", "if (true) {")

    def test_a_redelivery_is_not_marked(self):
        self.assert_found("queues_come_and_go", "doubled", "actors/amqp/session_deliver.cpp",
                          "method.redelivered = run.redelivered;", "method.redelivered = false;")

    def test_a_new_leader_forgets_what_consumers_have_acknowledged(self):
        self.assert_found("queues_stay", "doubled", "actors/queues/host_failover.cpp",
                          "activate(*row).queue.settle_again(range.priority, range.first, count, range.settlement);",
                          "activate(*row);")

    def test_a_subscription_is_confirmed_before_all_nodes_know_it(self):
        self.assert_found("late_subscribers", "lost", "cluster/leases/barrier.cpp",
                          "version = std::min(version, confirmed_by(each));", "confirmed_by(each);")

    def test_a_write_is_acknowledged_although_the_object_store_has_refused_it(self):
        self.assert_found("stores", "lost", "actors/tier/tier_ahead.cpp",
                          "{&object, 1}, false)) return false;", "{&object, 1}, false)) {}")

    def test_a_stream_takes_a_repeated_append_again(self):
        self.assert_found("logins", "doubled", "actors/streams/write_rules.cpp",
                          "<= known->sequence) return Status::duplicate;", "<= known->sequence) return Status::ok;")

    def test_a_signature_is_not_checked(self):
        self.assert_found("logins", "leaked", "actors/door/caller.cpp",
                          "fields, body)), signature) &&", "fields, body)), signature) ||")
