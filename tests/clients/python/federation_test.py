# Braid, Apache-2.0.
"""One runner has the links, mirrors and bridges of a cluster, and spreads them over its nodes."""

import json

from broker import HOST, eventually
from mirror_case import MirrorCase

NAMES = [f"job{number}" for number in range(6)]


class Runner(MirrorCase):
    def jobs(self, node):
        lists = {kind: node.get(f"/api/v1/{kind}") for kind in ("links", "mirrors", "bridges")}
        return all(lists.values()) and {kind: answer[kind] for kind, answer in lists.items()}

    def running(self, node):
        def works():
            jobs = self.jobs(node)
            states = jobs and [each["state"] for kind in jobs.values() for each in kind]
            return states and len(states) == 3 * len(NAMES) and set(states) == {"connected", "following"} and jobs

        return eventually(works, lambda: self.jobs(node), pause_s=0.1)

    def test_jobs_of_each_kind_are_spread_have_one_status_and_outlive_their_node(self):
        other = self.broker()
        nodes = self.formed(
            "mqtt.bridges=" + json.dumps([{"name": it, "address": f"{HOST}:{other.ports['mqtt']}"} for it in NAMES]),
            "mqtt.bridge_topics=" + json.dumps([{"bridge": it, "filter": f"bridged/{it}"} for it in NAMES]),
        )
        for name in NAMES:
            other.braid("topic", "create", f"mirrored-{name}")
            nodes[0].braid("link", "create", name, "--to", self.url(other), "--site", name, "--push", name)
            nodes[1].braid("mirror", "create", name, "--from", self.url(other), "--topics", f"mirrored-{name}")
        for kind, jobs in self.running(nodes[2]).items():
            self.assertEqual([each["name"] for each in jobs], NAMES)
            self.assertGreater(len({each["node"] for each in jobs}), 1, kind)
            for each in jobs:
                self.assertEqual((each["error"], each["definition"]["name"]), (None, each["name"]))
                self.assertGreater(each["last_contact"], 0)
        self.assertRegex(nodes[0].tries("link", "bridges").stdout, r"\njob0 +connected +127.0.0.1:\d+ +\d")

        nodes[0].kill()
        self.running(nodes[1])
        far, near = self.subscriber(other, "bridged/#"), self.paho(nodes[1])
        for name in NAMES:
            near.publish(f"bridged/{name}", name)
            self.assertEqual(far.next()[1], name)
            self.produce(nodes[2], name, [name])
            self.assert_values(other, name, [name])
            self.produce(other, f"mirrored-{name}", [name])
            self.assert_values(nodes[2], f"mirrored-{name}", [name])

    def test_it_is_no_extension_and_each_kind_can_be_turned_off(self):
        node = self.broker()
        nowhere = f"http://{HOST}:1"
        node.braid("link", "create", "kept", "--to", nowhere, "--push", "a")
        listed = {each["name"] for each in node.get("/api/v1/extensions")["extensions"]}
        self.assertEqual(listed & {"links", "mirrors"}, set())
        self.assertEqual(node.probe("/ext/links/jobs"), 404)

        node.settings.append("extensions.links.enabled=false")
        node.restart(by_force=False)
        eventually(lambda: "the link kept does not run" in self.health(node), lambda: self.health(node))
        self.assertIn("links are disabled", node.tries("link", "create", "new", "--to", nowhere, "--push", "a").stderr)
        node.braid("mirror", "create", "m", "--from", nowhere, "--topics", "t")
        node.braid("link", "delete", "kept")
        self.assertEqual(node.probe("/healthz"), 200)
        mistaken = node.on_data("serve", "--set", "extensions.mirrors.shards=2")
        self.assertIn("unknown setting 'extensions.mirrors.shards'", mistaken.stdout + mistaken.stderr)

    def test_conflicts_and_limits_hold_across_shards(self):
        node = self.broker()
        nowhere = f"http://{HOST}:1"
        node.braid("link", "create", "frees", "--to", nowhere, "--push", "a", "--free-forwarded", "--paused")
        for name in NAMES:
            self.assertIn("also pushes 'a'", node.tries("link", "create", name, "--to", nowhere, "--push", "a").stderr)
        answers = [
            self.http(node, "PUT", f"/api/v1/mirrors/m{number}", {"from": nowhere, "topics": "t"})
            for number in range(17)
        ]
        self.assertEqual([each.get("detail") for each in answers], [None] * 16 + ["a cluster has at most 16 mirrors"])
