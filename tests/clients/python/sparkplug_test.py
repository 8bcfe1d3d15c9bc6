# Braid, Apache-2.0.
#
# Braid is a Sparkplug-aware server (Sparkplug 3.0, chapter 10.1.4).
from tenant_case import TenantCase

BIRTHS = ("spBv1.0/plant/NBIRTH/edge", "spBv1.0/plant/DBIRTH/edge/pump")
OTHERS = ("spBv1.0/plant/NDATA/edge", "spBv1.0/plant/NBIRTH/edge/pump", "spBv1.0/plant/DBIRTH/edge", "spBv1.0/NBIRTH",
          "spBv1.0//NBIRTH/edge", "spBv1.0/STATE/host", "spAv1.0/plant/NBIRTH/edge", "spBv1.0/plant/NDEATH/edge")
CERTIFICATES = "$sparkplug/certificates/"


class Sparkplug(TenantCase):
    def retained(self, user):
        """What a new subscriber gets, as (name, payload, retain flag)."""
        reader, found = self.device(user), []
        reader.on_message = lambda _, __, each: reader.received.put((each.topic, each.payload.decode(), each.retain))
        reader.publish(CERTIFICATES + "zzz", "end", 1, True)
        reader.next_code()
        reader.listen(CERTIFICATES + "#", "spBv1.0/#")
        reader.publish("spBv1.0/end", "", 1, True)
        while (message := reader.next())[0] != "spBv1.0/end":
            found.append(message)
        return sorted(each for each in found if each[1] != "end")

    def test_the_last_births_are_retained_for_their_tenant(self):
        self.start()
        self.user("edge", "write mqtt:#", tenant="red")
        self.rules(*(f"allow user:{name} all mqtt:$sparkplug/#" for name in ("red", "blue")))
        host, edge = self.device("red"), self.device("edge")
        host.listen("spBv1.0/#")
        for payload in ("first", "second"):
            for name in BIRTHS + OTHERS:
                edge.publish(name, payload, 0)
        self.assertEqual(edge.send("state", retain=True), 0)
        self.assertEqual([host.next() for _ in BIRTHS], [(name, "first") for name in BIRTHS])
        expected = sorted((CERTIFICATES + name, "second", True) for name in BIRTHS)
        self.assertEqual(self.retained("red"), expected)
        self.assertEqual(self.retained("blue"), [])
        self.broker.restart(True)
        self.assertEqual(self.retained("red"), expected)

    def test_it_can_be_turned_off(self):
        self.start("mqtt.sparkplug_aware=False")
        self.assertEqual(self.device("admin").send(BIRTHS[0]), 0)
        self.assertEqual(self.retained("admin"), [])
