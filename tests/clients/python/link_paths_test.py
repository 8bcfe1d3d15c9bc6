# Braid, Apache-2.0.
"""A record that can reach a topic by two paths is stored once, or the second path is refused."""

from link_case import LinkCase


class Paths(LinkCase):
    def sites_with(self, count):
        sites = self.start(*(self.node(1) for _ in range(count)))
        for site in sites:
            site.braid("topic", "create", "orders")
        return sites

    def join(self, edge, cloud, *directions, name="next"):
        options = [word for each in directions for word in (f"--{each}", "orders")]
        self.link(*options, edge=edge, port=cloud.ports["http"], name=name)
        self.connected(edge, name)

    def assert_once(self, site, expected):
        self.assertEqual(sorted(it.value().decode() for it in self.awaited(site, "orders", len(expected))), expected)

    def drained(self, site, name="next"):
        self.state(lambda link: link["push"]["lag_records"] == link["pull"]["lag_records"] == 0, site, name)

    def refused(self, site, direction, name="next"):
        found = self.state(lambda link: "second path" in (link[direction]["error"] or ""), site, name)
        return found[direction]["error"]

    def test_three_sites_that_all_push_and_pull_have_each_record_once(self):
        sites = self.sites_with(3)
        for site, following in zip(sites, sites[1:] + sites[:1], strict=True):
            self.join(site, following, "push", "pull")
        for site in sites:
            self.drained(site)
        expected = []
        for turn in range(2):
            for number, site in enumerate(sites):
                values = [f"{turn}:{number}:{each:02}" for each in range(50)]
                self.produce(site, "orders", values)
                expected += values
            for site in sites:
                self.awaited(site, "orders", len(expected))
                self.drained(site)
            sites[turn].restart(by_force=True)
        for site in sites:
            self.assert_once(site, expected)

    def test_a_second_link_between_two_topics_waits_until_the_first_is_gone(self):
        first, second = self.sites_with(2)
        self.join(first, second, "push")
        self.produce(first, "orders", ["a"])
        self.assert_once(second, ["a"])
        self.link("--pull", "orders", "--start", "latest", edge=second, port=first.ports["http"], name="next")
        self.assertRegex(self.refused(second, "pull"), "the site '.*' brings the same records to 'orders'")
        first.braid("link", "delete", "next")
        (site,) = self.sites(lambda sites: not sites[0]["connected"], second)
        self.produce(first, "orders", ["b"])
        self.state(lambda link: "is not doing so now" in (link["pull"]["error"] or ""), second, "next")
        second.braid("link", "forget", site["site"])
        self.assert_once(second, ["a", "b"])

    def test_of_two_indirect_paths_one_is_refused(self):
        top, left, right, bottom = self.sites_with(4)
        self.join(top, left, "push", name="left")
        self.join(left, bottom, "push")
        self.produce(top, "orders", ["a"])
        self.assert_once(bottom, ["a"])
        self.join(right, bottom, "push")
        self.join(top, right, "push", name="right")
        self.refused(right, "push")
        self.produce(top, "orders", ["b"])
        self.assert_once(right, ["a", "b"])
        self.assert_once(bottom, ["a", "b"])
