# Braid, Apache-2.0.
#
# The Helm chart and the operator against a real control plane, with real brokers as the pods. The tests of `Operator`
# are the steps of one cluster's life, so they run in order, and the first failure ends the run (`unittest -f`).
import base64
import json
import os
import pathlib
import random
import re
import shutil
import ssl
import tempfile
import textwrap
import threading
import unittest
import warnings

import confluent_kafka
import yaml
from control_plane import ControlPlane, wait_for
from kubelet import CORE, EXTERNAL_DOMAIN, ZONES, Kubelet
from load import Load, kafka_settings, read_topic
from namespaces import enter_namespaces

HERE = pathlib.Path(__file__).resolve().parent
CHART = HERE.parents[2] / "deploy/helm/braid"
BINARY = os.environ["BRAID_BINARY"]
PROGRAMS = pathlib.Path(os.environ["BRAID_CLIENTS_CACHE"], "kubernetes/packages/bin").resolve()
CUSTOM = "/apis/operator.braid/v1alpha1/namespaces/default"
VALUES = {"resources": {"requests": {"cpu": "1"}}, "storage": {"size": "1Gi"},
          "minReadySeconds": 1, "preStopSeconds": 0,
          "external": {"enabled": True, "domain": EXTERNAL_DOMAIN}, "zones": {"whenUnsatisfiable": "DoNotSchedule"},
          "tls": {"enabled": True}, "operator": {"interval": "1s", "resync": "5s"},
          "settings": {"limits.disk_free_bytes": 1048576, "tls.reload_interval": "1s"}}
plane = kubelet = None


def setUpModule():
    global plane, kubelet
    if not PROGRAMS.exists():
        raise unittest.SkipTest("prepare.py has not fetched a control plane")
    warnings.simplefilter("ignore", ResourceWarning)
    enter_namespaces()
    directory = pathlib.Path(tempfile.mkdtemp(prefix="braid-kubernetes-"))
    unittest.addModuleCleanup(shutil.rmtree, directory)
    plane = ControlPlane(PROGRAMS, directory)
    unittest.addModuleCleanup(plane.stop)
    plane.start()
    kubectl("label", "namespace", "default", "pod-security.kubernetes.io/enforce=restricted")
    sanitizers = {name: text for name, text in os.environ.items() if "SAN_OPTIONS" in name}
    kubelet = Kubelet(plane, BINARY, directory, sanitizers)
    kubelet.start()
    unittest.addModuleCleanup(kubelet.stop)
    (directory / "values.json").write_text(json.dumps(VALUES))


def kubectl(*arguments, **options):
    return plane.run("kubectl", *arguments, **options)


def helm(command, release, *settings, **options):
    flags = [f"--set={each}" for each in settings]
    return plane.run("helm", command, release, CHART, "-f", "values.json", *flags, **options)


def rendered(release, *settings):
    return {(each["kind"], each["metadata"]["name"]): each
            for each in yaml.safe_load_all(helm("template", release, *settings)) if each}


def secret(name):
    found = wait_for(lambda: plane.find(f"{CORE}/secrets/{name}"), f"the Secret {name}")
    return {key: base64.b64decode(value).decode() for key, value in found["data"].items()}


def claims():
    return {each["metadata"]["name"]: each for each in plane.ask("GET", f"{CORE}/persistentvolumeclaims")["items"]
            if each["metadata"]["name"].startswith("data-braid-")}


def logs():
    files = sorted([*plane.directory.glob("braid-*.log"), *plane.directory.glob("plain-*.log")])
    return "".join(f"\n--- {each.name}\n" + "\n".join(each.read_text().splitlines()[-15:]) for each in files)


def condition(path):
    """Returns the Ready condition, or an empty one while the status is not about the current spec."""
    found = plane.ask("GET", f"{CUSTOM}/{path}")
    is_current = found["status"]["observedGeneration"] == found["metadata"]["generation"]
    return found["status"]["conditions"][0] if is_current else {}


def await_reason(path, reason="Reconciled"):
    found = wait_for(lambda: (now := condition(path)).get("reason") == reason and now,
                     lambda: f"{reason} of {path}, which has {condition(path)}{logs()}")
    assert found["status"] == str(reason == "Reconciled")
    return found["message"]


def change(path, **spec):
    plane.ask("PATCH", f"{CUSTOM}/{path}", {"spec": spec})


def declare(kind, name, /, **spec):
    resource = {"apiVersion": "operator.braid/v1alpha1", "kind": kind, "metadata": {"name": name},
                "spec": {"cluster": "braid", **spec}}
    plane.ask("POST", f"{CUSTOM}/{kind.lower()}s", resource)
    return f"{kind.lower()}s/{name}"


class Chart(unittest.TestCase):
    def test_the_schema_rejects_wrong_values(self):
        for setting, complaint in (("replicas=2", "replicas"), ("replcas=3", "replcas"), ("storage.size=big", "size"),
                                   ("external.domain=", "domain"), ("operator.enabled=false", "tls.secretName")):
            with self.subTest(setting):
                self.assertIn(complaint, helm("template", "braid", setting, succeeds=False))

    def test_monitoring_has_the_jobs_alerts_and_dashboards_of_a_plain_prometheus(self):
        objects = rendered("braid", "monitoring.serviceMonitor=true,monitoring.alerts=true,monitoring.dashboards=true")
        deploy = CHART.parents[1]
        jobs = yaml.safe_load((deploy / "prometheus/prometheus.yml").read_text())["scrape_configs"]
        self.assertEqual([(each["relabelings"][0]["replacement"], each["path"], each.get("params"))
                          for each in objects["ServiceMonitor", "braid"]["spec"]["endpoints"]],
                         [(each["job_name"], each.get("metrics_path", "/metrics"), each.get("params"))
                          for each in jobs])
        self.assertEqual(objects["BraidUser", "braid-monitoring"]["spec"]["roles"], ["monitoring"])
        self.assertEqual(objects["PrometheusRule", "braid"]["spec"],
                         yaml.safe_load((deploy / "prometheus/alerts.yml").read_text()))
        self.assertEqual(objects["ConfigMap", "braid-dashboards"]["data"]["braid.json"],
                         (deploy / "grafana/braid.json").read_text())

    def test_without_the_operator_it_runs_a_cluster_with_tls_from_a_secret(self):
        plane.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                  "/CN=plain", "-addext", f"subjectAltName=DNS:*.plain.default.svc,DNS:*.{EXTERNAL_DOMAIN}",
                  "-keyout", "own.key", "-out", "own.crt")
        kubectl("create", "secret", "tls", "own", "--cert=own.crt", "--key=own.key")
        settings = ("operator.enabled=false", "tls.secretName=own")
        helm("install", "plain", *settings)
        wait_for(lambda: [pod.is_ready for pod in kubelet.running("plain-")] == [True] * 3, logs)
        credentials = secret("plain-credentials")
        user = {"kafka": f"plain-1.{EXTERNAL_DOMAIN}:9094", "username": "admin",
                "password": credentials["admin-password"]}
        client = kafka_settings(user, plane.directory / "own.crt")
        producer = confluent_kafka.Producer(client)
        producer.produce("greetings", b"hello")
        self.assertEqual(producer.flush(60), 0)
        self.assertEqual(read_topic(client, "greetings"), {b"hello"})
        self.assertEqual({f"{each.host}:{each.port}" for each in producer.list_topics(timeout=30).brokers.values()},
                         {f"plain-{number}.{EXTERNAL_DOMAIN}:9094" for number in range(3)})

        budget = "/apis/policy/v1/namespaces/default/poddisruptionbudgets/plain"
        wait_for(lambda: plane.ask("GET", budget)["status"]["disruptionsAllowed"] == 1, "the disruption budget")
        helm("upgrade", "plain", *settings)
        plane.run("helm", "uninstall", "plain")
        wait_for(lambda: not kubelet.running("plain-"), "the pods to stop")
        self.assertEqual(secret("plain-credentials"), credentials)
        self.assertTrue(plane.find(f"{CORE}/persistentvolumeclaims/data-plain-0"))


class Operator(unittest.TestCase):
    cluster = "braidclusters/braid"
    load = None

    def setUp(self):
        self.authority = plane.directory / "ca.crt"
        self.deleted = []
        kubelet.on_deletion = lambda pod: self.deleted.append(
            (pod.pod_name, sum(bool(each.is_ready) for each in self.brokers() if each is not pod)))

    def brokers(self):
        return [pod for pod in kubelet.running("braid-") if "operator" not in pod.pod_name]

    def braid(self, *words, **options):
        password = secret("braid-credentials")["admin-password"]
        return plane.run("env", "BRAID_USER=admin", f"BRAID_PASSWORD={password}", BINARY, *words,
                         "--ca", self.authority, "--broker", "https://braid-0.braid.default.svc:8443", **options)

    def nodes(self):
        return {node["id"]: node for node in json.loads(self.braid("node", "list", "-o", "json"))["nodes"]}

    def exported(self):
        return yaml.safe_load(self.braid("export"))

    def keep_killing_the_operator(self):
        seed, is_over = random.randrange(1 << 32), threading.Event()
        print(f"(seed {seed})", end=" ", flush=True)
        pauses = random.Random(seed)

        def kill():
            while not is_over.wait(pauses.uniform(1, 4)):
                for pod in kubelet.running("braid-operator"):
                    pod.kill()

        threading.Thread(target=kill, daemon=True).start()
        self.addCleanup(is_over.set)

    def settle(self):
        """Waits for the operator, and then until each client has had more acknowledgements."""
        await_reason(self.cluster)
        before = self.load.counts()
        wait_for(lambda: all(count > before[protocol] + 10 for protocol, count in self.load.counts().items()),
                 lambda: f"more acknowledgements than {self.load.counts()}{logs()}")

    def test_01_the_chart_installs_a_cluster_that_is_spread_over_zones(self):
        helm("install", "braid")
        await_reason(self.cluster)
        self.authority.write_text(secret("braid-tls")["ca.crt"])
        self.assertEqual(sorted(node["rack"] for node in self.nodes().values()), sorted(ZONES))
        self.assertRegex(kubectl("get", "braidcluster"), r"braid +3 +3 +True +Reconciled")

    def test_02_the_operator_makes_the_same_objects_as_the_chart(self):
        for (kind, name), wanted in rendered("braid", "operator.enabled=false", "tls.secretName=braid-tls").items():
            group = {"StatefulSet": "/apis/apps/v1", "Service": "/api/v1", "PodDisruptionBudget": "/apis/policy/v1"}
            if kind not in group:
                continue
            path = f"{group[kind]}/namespaces/default/{kind.lower()}s"
            made = plane.ask("GET", f"{path}/{name}")
            wanted["metadata"]["name"] = "copy"
            wanted = plane.ask("POST", path + "?dryRun=All&fieldValidation=Strict", wanted)
            for each in (made, wanted):
                for key in ("updateStrategy", "minReadySeconds", "clusterIP", "clusterIPs"):
                    each["spec"].pop(key, None)
                for port in each["spec"].get("ports", []):
                    self.assertIn("appProtocol", port)
                    port.pop("nodePort", None)
            if kind == "StatefulSet":
                annotations = made["spec"]["template"]["metadata"]["annotations"]
                del annotations["operator.braid/template-hash"]
                self.assertEqual(annotations["traffic.sidecar.istio.io/excludeInboundPorts"], "7400")
            self.maxDiff = None
            self.assertEqual(made["spec"], wanted["spec"])
            for key in ("labels", "annotations"):
                self.assertEqual(made["metadata"].get(key), wanted["metadata"].get(key))

    def test_03_the_operator_has_no_rights_that_it_does_not_need(self):
        for request in ("list secrets", "delete secrets", "create pods", "get nodes", "get secrets -n kube-system"):
            self.assertIn("no", kubectl("auth", "can-i", "--as=system:serviceaccount:default:braid-operator",
                                        *request.split(), succeeds=False))

    def test_04_a_first_message_takes_the_steps_of_the_manual(self):
        page = (HERE.parents[2] / "docs/cluster/kubernetes.md").read_text()
        kubectl("apply", "-f", "-", stdin=textwrap.dedent(re.search(r"(?s)<<EOF\n(.*?)   EOF", page)[1]))
        kubectl("wait", "--for=condition=Ready", "braiduser/pump", "braidacl/pump")
        user = secret("pump")
        login = ("-h", user["host"], "-p", "8883", "--cafile", self.authority, "-u", "pump", "-P", user["password"])
        plane.run("mosquitto_pub", *login, "-q", "1", "-r", "-t", "sensors/kitchen", "-m", "21.5")
        self.assertEqual(plane.run("mosquitto_sub", *login, "-C", "1", "-W", "20", "-t", "sensors/#"), "21.5\n")

    def test_05_resources_of_every_kind_reach_the_brokers(self):
        kubectl("apply", "--validate=strict", "-f", HERE / "resources.yaml")
        for each in yaml.safe_load_all((HERE / "resources.yaml").read_text()):
            plural = re.sub("(?<!s)$", "s", re.sub("y$", "ie", each["kind"].lower()))
            await_reason(f"{plural}/{each['metadata']['name']}")
        exported = self.exported()
        self.assertEqual(len(exported), 13)
        self.assertIn({"name": "orders", "partitions": 6, "config": {"retention.ms": "604800000"}}, exported["topics"])
        self.assertEqual(exported["queues"], [{"name": "jobs", "vhost": "plant", "type": "quorum"}])
        self.assertEqual(exported["rules"][0]["on_failure"], "refuse")
        self.assertEqual(read_topic(kafka_settings(secret("shop"), self.authority), "orders"), set())
        self.assertEqual(secret("shop")["ca.crt"], self.authority.read_text())
        operator, = kubelet.running("braid-operator")
        status = pathlib.Path(f"/proc/{operator.process.pid}/status").read_text()
        print("(the operator's peak memory:", re.search(r"VmHWM:\s*(.*)", status)[1], end=") ")

    def test_06_a_resource_that_cannot_be_applied_says_why(self):
        cases = [(declare("BraidTopic", "wrong", config={"retention.ms": "soon"}), "Invalid", "retention.ms"),
                 (declare("BraidTopic", "twin", name="orders"), "Conflict", "BraidTopic/orders"),
                 (declare("BraidTopic", "astray", cluster="other"), "ClusterNotFound", "other"),
                 (declare("BraidQueue", "homeless", vhost="nowhere"), "Invalid", "vhost nowhere"),
                 (declare("BraidSchema", "curious", schema="${env:HOME}"), "Invalid", "references"),
                 (declare("BraidUser", "admin"), "Invalid", "admin"),
                 (declare("BraidUser", "braid-credentials"), "Conflict", "Secret")]
        for path, reason, message in cases:
            self.assertIn(message, await_reason(path, reason))
        for path, _, _ in cases:
            plane.ask("DELETE", f"{CUSTOM}/{path}")
        for path, _, _ in cases:
            wait_for(lambda path=path: not plane.find(f"{CUSTOM}/{path}"), f"the deletion of {path}")

    def test_07_edits_and_deletions_follow_and_drift_is_undone(self):
        kubectl("create", "secret", "generic", "chosen", "--from-literal=password=correct horse")
        acl = {"subject": "role:guests", "operations": ["read"], "resource": "topic:a"}
        paths = [declare("BraidTopic", "kept"), declare("BraidTopic", "scratch", deletionPolicy="Delete"),
                 declare("BraidUser", "guest", passwordSecret={"name": "chosen"}),
                 declare("BraidACL", "guest", acls=[acl])]
        for path in paths:
            await_reason(path)
        self.assertEqual(secret("guest")["password"], "correct horse")
        change(paths[3], acls=[acl | {"resource": "topic:b"}])
        await_reason(paths[3])
        self.assertEqual([each["resource"] for each in self.exported()["acls"] if "guests" in each["subject"]],
                         ["topic:b"])
        self.braid("topic", "alter", "orders", "--config", "retention.ms=99999999")
        for path in [*paths, "braidconnectors/archive", "braidrules/hot"]:
            plane.ask("DELETE", f"{CUSTOM}/{path}")
            wait_for(lambda path=path: not plane.find(f"{CUSTOM}/{path}"), f"the deletion of {path}")
        wait_for(lambda: "99999999" not in self.braid("export", "topics"), "the topic's setting to return")
        exported = self.exported()
        self.assertEqual([each["name"] for each in exported["topics"] if "connect" not in each["name"]],
                         ["kept", "orders", "sensors"])
        self.assertNotRegex(yaml.dump(exported), "guest|rules:|connectors:")

    def test_07a_nothing_is_destroyed_by_omission_or_while_another_object_declares_it(self):
        self.braid("topic", "create", "ledger", "--config", "retention.ms=-1")
        first = declare("BraidTopic", "ledger", deletionPolicy="Delete")
        self.assertIn("deleteMessages: true", await_reason(first, "Invalid"))
        self.assertIn("retention.ms", self.braid("export", "topics").partition("ledger")[2].partition("name")[0])
        change(first, deleteMessages=True)
        await_reason(first)
        second = declare("BraidTopic", "ledger-too", name="ledger", deletionPolicy="Delete")
        await_reason(second, "Conflict")
        self.braid("produce", "ledger", "entry")
        plane.ask("DELETE", f"{CUSTOM}/{first}")
        await_reason(second)
        self.assertIn("entry", self.braid("consume", "ledger", "-o", "start:end"))
        plane.ask("DELETE", f"{CUSTOM}/{second}")
        wait_for(lambda: "ledger" not in self.braid("export", "topics"), "the deletion of the topic")

    def test_08_it_scales_to_five_nodes_and_back_while_it_is_being_killed(self):
        hosts = [f"braid-{number}.braid.default.svc" for number in range(3)]
        Operator.load = Load(secret("shop"), self.authority, hosts)
        self.addClassCleanup(self.load.stop)
        self.settle()
        self.keep_killing_the_operator()
        kubectl("scale", "braidcluster/braid", "--replicas=5")
        self.settle()
        self.assertEqual(list(self.nodes()), [0, 1, 2, 3, 4])
        self.assertTrue(plane.find(f"{CORE}/services/braid-4-external"))
        # Now two of the three replicas are on the nodes that have to go.
        self.braid("partition", "move", "2", "3", "4")
        self.settle()
        kubectl("scale", "braidcluster/braid", "--replicas=3")
        self.settle()
        self.assertEqual({number: node["keeps"] for number, node in self.nodes().items()}, {0: 256, 1: 256, 2: 256})
        self.assertEqual([name for name, _ in self.deleted], ["braid-4", "braid-3"])
        self.assertFalse(plane.find(f"{CORE}/services/braid-4-external"))
        wait_for(lambda: len(claims()) == 3, "the deletion of two claims")

    def test_09_a_roll_stops_at_a_broken_pod_and_goes_on_with_it_when_the_spec_is_fixed(self):
        change(self.cluster, settings={"log.level": "no such level"})
        broken = wait_for(lambda: [pod for pod in self.brokers() if pod.starts > 3], logs)[0].pod_name
        self.assertIn("is not in sync", await_reason(self.cluster, "Rolling"))
        self.assertEqual(self.deleted, [(broken, 2)])
        self.keep_killing_the_operator()
        change(self.cluster, settings={"log.level": "info"})
        self.settle()
        self.assertEqual(self.deleted[1], (broken, 2))
        self.assertEqual(sorted(self.deleted[1:]), [("braid-0", 2), ("braid-1", 2), ("braid-2", 2)])

    def test_10_volumes_grow_without_a_restart(self):
        self.assertIn("cannot shrink", kubectl("patch", "braidcluster/braid", "--type=merge", "-p",
                                               '{"spec": {"storage": {"size": "500Mi"}}}', succeeds=False))
        change(self.cluster, storage={"size": "2Gi"})
        self.settle()
        self.assertEqual([each["status"]["capacity"]["storage"] for each in claims().values()], ["2Gi"] * 3)
        self.assertEqual(self.deleted, [])

    def test_11_the_data_node_is_replaced_when_its_volume_is_lost(self):
        number = next(number for number, node in self.nodes().items() if node["shards"] == "leader")
        claim = f"data-braid-{number}"
        lost = claims()[claim]["metadata"]["uid"]
        self.keep_killing_the_operator()
        kubelet.lose_volume(f"braid-{number}")
        wait_for(lambda: claim in (now := claims()) and now[claim]["metadata"]["uid"] != lost, logs)
        wait_for(lambda: [pod.is_ready for pod in self.brokers()] == [True] * 3, logs)
        self.settle()
        self.assertEqual(claims()[claim]["spec"]["resources"]["requests"]["storage"], "2Gi")
        self.assertEqual(self.nodes()[number]["keeps"], 256)

    def test_12_certificates_are_renewed_before_they_expire_without_a_restart(self):
        def await_another(certificate):
            return wait_for(lambda: (now := secret("braid-tls")["tls.crt"]) != certificate and now, "a new certificate")

        first = secret("braid-tls")["tls.crt"]
        change(self.cluster, tls={"validity": "15s"})
        renewed = await_another(await_another(first))
        change(self.cluster, tls={"validity": "90d"})
        lasting = await_another(renewed)
        for number in range(3):
            address = (f"braid-{number}.braid.default.svc", 8443)
            wait_for(lambda address=address: ssl.get_server_certificate(address) == lasting, "the node to reload it")
        self.settle()
        self.assertEqual(self.deleted, [])

    def test_13_recreate_stops_all_nodes_for_a_new_image(self):
        change(self.cluster, image="braid:next", updateStrategy="Recreate")
        self.settle()
        self.assertEqual([pod.pod["spec"]["containers"][0]["image"] for pod in self.brokers()], ["braid:next"] * 3)
        self.assertEqual(len(self.deleted), 3)

    def test_14_no_acknowledged_message_is_lost_even_after_the_cluster_is_deleted_and_declared_again(self):
        self.load.stop()
        plane.ask("DELETE", f"{CUSTOM}/{self.cluster}")
        wait_for(lambda: not self.brokers(), "the pods to stop")
        self.assertEqual(len(claims()), 3)
        plane.ask("POST", f"{CUSTOM}/braidclusters", rendered("braid")["BraidCluster", "braid"])
        await_reason(self.cluster)
        stored = self.load.stored()
        print(f"(acknowledged: {self.load.counts()})", end=" ")
        for protocol, acknowledged in self.load.acknowledged.items():
            self.assertEqual(acknowledged - stored[protocol], set(), protocol)

    def test_15_tls_can_be_turned_off_by_a_roll(self):
        change(self.cluster, tls={"enabled": False})
        await_reason(self.cluster)
        self.assertEqual(sorted(name for name, _ in self.deleted), ["braid-0", "braid-1", "braid-2"])
        wait_for(lambda: "ca.crt" not in secret("shop"), "the user's Secret to follow")
        self.assertEqual(secret("shop")["mqtt"], "mqtt://braid-clients.default.svc:1883")

    def test_16_the_deletion_policy_deletes_volumes_and_secrets(self):
        change(self.cluster, deletionPolicy="Delete")
        await_reason(self.cluster)
        wait_for(lambda: all(each["metadata"].get("ownerReferences") for each in claims().values()), "owners")
        plane.ask("DELETE", f"{CUSTOM}/{self.cluster}")
        wait_for(lambda: not claims(), "the deletion of the claims")
        wait_for(lambda: not any(plane.find(f"{CORE}/secrets/braid-{name}") for name in ("credentials", "ca", "tls")),
                 "the deletion of the Secrets")
