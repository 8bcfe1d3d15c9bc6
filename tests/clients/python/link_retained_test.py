# Braid, Apache-2.0.
"""Retained messages and their deletion cross links."""

import os

from broker import HOST, eventually
from link_access_test import PASSWORD, WithLogin
from link_case import LinkCase


class Retained(LinkCase):
    def test_whoever_has_seen_the_record_finds_the_state_and_nobody_gets_it_twice(self):
        self.pair()
        self.cloud.braid("topic", "create", "home")
        self.link("--push", "home", "--site", "plant")
        early, device = self.subscriber(self.cloud, "home/#"), self.paho(self.edge)
        for state in "on", "off", "dim":
            device.publish("home/lamp", state, retain=True, UserProperty=("unit", "%"), ContentType="text/plain")
            self.assertEqual(early.next(), ("home/lamp", state))
        late = self.subscriber(self.cloud, "home/#")
        self.assertEqual((late.next(), late.last.retain, late.last.qos), (("home/lamp", "dim"), True, 1))
        self.assertEqual(late.last.properties.UserProperty, [("unit", "%"), ("braid-site", "plant")])
        self.assertEqual(late.last.properties.ContentType, "text/plain")
        device.publish("home/door", "last")
        self.assertEqual((early.until("last"), late.until("last")), ([], []))
        self.assertEqual(self.retained(self.cloud), {"home/lamp": "dim"})
        device.publish("home/lamp", "", retain=True)
        self.assert_retained(self.cloud, {})
        self.assert_values(self.cloud, "home", ["on", "off", "dim", "last", ""])

    def test_what_changes_during_an_outage_or_before_the_link_follows_and_little_else_is_sent(self):
        self.pair()
        self.edge.braid("topic", "create", "home")
        device, line = self.paho(self.edge), self.line()
        state = {f"home/{n}": os.urandom(50).hex() for n in range(1500)} | {"status/a": "online"}
        for name, payload in {**state, "private/a": "stays"}.items():
            device.publish(name, payload, retain=True)
        self.paho(self.cloud).publish("home/own", "of the cloud", retain=True)
        self.link("--push", "home", "--live", "status/#", "--start", "latest", port=line.port)
        self.assert_retained(self.cloud, state | {"home/own": "of the cloud"})

        line.cut()
        for name, payload in {"home/1": "", "home/2": "changed", "home/new": "new", "status/a": ""}.items():
            device.publish(name, payload, retain=True)
            state[name] = payload
        for node in self.edge, self.cloud:
            node.restart(by_force=True)
        before = line.up_bytes + line.down_bytes
        line.restore()
        self.assert_retained(self.cloud, {name: it for name, it in state.items() if it} | {"home/own": "of the cloud"})
        self.assertLess(line.up_bytes + line.down_bytes - before, 6000)

    def test_in_both_directions_the_later_message_wins_whatever_the_clocks_say(self):
        self.cloud, self.edge = self.broker(), self.start_with_clock(self.node(1), "+10m")
        line = self.line()
        self.link("--push", "home", "--pull", "home", port=line.port)
        self.connected()
        eventually(lambda: "home" in self.cloud.topics())
        clients = {node: self.paho(node) for node in (self.edge, self.cloud)}
        for number, node in enumerate([self.edge, self.cloud] * 2):
            clients[node].publish("home/lamp", str(number), retain=True)
            for each in clients:
                self.assert_retained(each, {"home/lamp": str(number)})
        line.cut()
        for name, order in ("home/a", (self.edge, self.cloud)), ("home/b", (self.cloud, self.edge)):
            clients[order[0]].publish(name, "earlier", retain=True)
            self.state(lambda link: link["state"] == "connecting")
            order[1].topics()
            clients[order[1]].publish(name, "later", retain=True)
        line.restore()
        clients[self.edge].publish("home/c", "deleted", retain=True)
        eventually(lambda: "home/c" in self.retained(self.cloud))
        clients[self.cloud].publish("home/c", "", retain=True)
        for node in clients:
            self.assert_retained(node, {"home/lamp": "3", "home/a": "later", "home/b": "later"})

    def test_it_follows_prefixes_and_several_hops_and_can_be_turned_off(self):
        self.pair()
        top, silent = self.broker(), self.broker()
        self.link("--push", "home", "--prefix", "plant.")
        self.link("--push", "plant.home", edge=self.cloud, port=top.ports["http"])
        self.link("--push", "home", "--no-retained", port=silent.ports["http"], name="silent")
        device = self.paho(self.edge)
        device.publish("home/lamp", "on", retain=True)
        self.assert_retained(top, {"plant.home/lamp": "on"})
        self.assert_values(silent, "home", ["on"])
        self.assertEqual(self.retained(silent), {})
        device.publish("home/lamp", "", retain=True)
        self.assert_retained(top, {})

    def test_rules_judge_it_and_act_only_once(self):
        self.pair()
        for topic in "home", "copies":
            self.cloud.braid("topic", "create", topic)
        rules = """
name: secret
sql: SELECT * FROM "home/secret"
actions: [drop]
---
name: copy
sql: SELECT payload FROM "home/lamp"
actions: [{publish: {topic: copies, payload: "${payload}"}}]
"""
        self.cloud.braid("rule", "apply", "-", input=rules)
        self.link("--push", "home")
        device = self.paho(self.edge)
        for name in "secret", "lamp":
            device.publish(f"home/{name}", name, retain=True)
        self.assert_retained(self.cloud, {"home/lamp": "lamp"})
        device.publish("home/lamp", "last")
        self.assert_values(self.cloud, "copies", ["lamp", "last"])

    def test_between_clusters_it_outlives_a_node_of_each(self):
        clouds, edges = self.formed(), self.formed()
        to = ",".join(f"http://{HOST}:{it.ports['http']}" for it in clouds)
        edges[0].braid("link", "create", "cloud", "--to", to, "--push", "home", "--keep-alive", "1s")
        for turn in range(3):
            device = self.paho(edges[(turn + 1) % 3])
            self.assertEqual(device.publish(f"home/{turn}", "on", retain=True), 0)
            self.assertEqual(device.publish(f"home/{turn - 1}", "", retain=True), 0)
            for victim in clouds[turn], edges[turn]:
                victim.kill()
            self.assert_retained(clouds[(turn + 1) % 3], {f"home/{turn}": "on"})
            self.start(clouds[turn], edges[turn])
            self.whole(*clouds)
            self.whole(*edges)


class Rights(WithLogin):
    def test_a_site_gets_and_sets_only_what_its_acls_and_its_tenant_allow(self):
        self.user("plant", "--tenant", "red")
        for topic in "red.up", "red.down", "down":
            self.cloud.braid("topic", "create", topic)
        self.allow("plant", "write", "topic:up")
        self.allow("plant", "write", "mqtt:up/own/#")
        self.allow("plant", "replay", "mqtt:down/own/#")
        self.edge.braid("topic", "create", "up")
        at_edge, in_cloud = (self.paho(node, "", "admin", PASSWORD) for node in (self.edge, self.cloud))
        for name in "red.down/own/a", "red.down/other/a", "down/own/b":
            in_cloud.publish(name, name, retain=True)
        for name in "up/own/a", "up/other/a":
            at_edge.publish(name, name, retain=True)
        before = self.retained(self.cloud)
        self.link("--push", "up", "--pull", "down", "--user", "plant", "--password-file", self.secret, *self.ca)
        of_edge = {"up/own/a": "up/own/a", "up/other/a": "up/other/a", "down/own/a": "red.down/own/a"}
        self.assert_retained(self.edge, of_edge)
        self.assert_retained(self.cloud, before | {"red.up/own/a": "up/own/a"})

        self.allow("plant", "write", "mqtt:up/other/#")
        self.allow("plant", "read", "topic:down")
        self.assert_retained(self.edge, of_edge | {"down/other/a": "red.down/other/a"})
        self.assert_retained(self.cloud, before | {"red.up/own/a": "up/own/a", "red.up/other/a": "up/other/a"})

    def test_a_tenants_site_can_have_a_prefix(self):
        self.user("plant", "--tenant", "red")
        self.allow("plant", "all", "topic:*")
        self.edge.braid("topic", "create", "up")
        self.paho(self.edge, "", "admin", PASSWORD).publish("up/a", "on", retain=True)
        self.link("--push", "up", "--prefix", "p.", "--user", "plant", "--password-file", self.secret, *self.ca)
        self.assert_retained(self.cloud, {"red.p.up/a": "on"})
