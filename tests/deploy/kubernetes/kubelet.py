# Braid, Apache-2.0.
#
# A stand-in for the kubelets, the DNS and the storage driver of a Kubernetes cluster. It runs each scheduled pod as a
# real `braid` process with its own network, host name and mounts, and reports its readiness probe. It ignores the
# image's name, the security context, resource limits and the other probes.
import base64
import contextlib
import datetime
import http.client
import math
import re
import shlex
import shutil
import ssl
import subprocess
import threading
import time
import traceback

from control_plane import ADDRESS, PORT, ApiError
from namespaces import shell

ZONES = ("east", "north", "west")
CORE = "/api/v1/namespaces/default"
RELEASES, MOST_PODS, EXTERNAL_DOMAIN = ("braid", "plain"), 5, "example.test"
ADDRESSES = {f"{release}-{number}": f"10.99.0.{10 * (position + 1) + number}"
             for position, release in enumerate(RELEASES) for number in range(MOST_PODS)}
OPERATOR_ADDRESS = "10.99.0.2"


def field_of(pod, path):
    if label := re.fullmatch(r"metadata\.labels\['(.*)'\]", path):
        return pod["metadata"]["labels"][label[1]]
    section, name = path.split(".")
    return pod[section][name]


class Pod(threading.Thread):
    def __init__(self, kubelet, pod):
        super().__init__(daemon=True)
        self.kubelet, self.plane, self.pod = kubelet, kubelet.plane, pod
        self.pod_name, self.uid = pod["metadata"]["name"], pod["metadata"]["uid"]
        self.address = ADDRESSES.get(self.pod_name, OPERATOR_ADDRESS)
        self.directory = kubelet.directory / "pods" / self.uid
        self.log = kubelet.directory / f"{self.pod_name}.log"
        self.is_deleted = threading.Event()
        self.process = self.is_ready = None
        self.starts = 0

    def run(self):
        try:
            self.kubelet.connect(self.address)
            while not self.is_deleted.is_set() and not self.initialize():
                self.is_deleted.wait(0.5)
            self.supervise(self.pod["spec"]["containers"][0])
            with contextlib.suppress(ApiError):
                self.plane.ask("DELETE", f"{CORE}/pods/{self.pod_name}",
                               {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})
        except OSError:
            if not self.kubelet.is_stopping.is_set():
                raise

    def initialize(self):
        try:
            self.volumes = {volume["name"]: self.prepare(volume) for volume in self.pod["spec"]["volumes"]}
        except ApiError:
            return False
        return all(self.spawn(each).wait() == 0 for each in self.pod["spec"].get("initContainers", []))

    def prepare(self, volume):
        """Returns the directory of a volume, with its current files."""
        if claim := volume.get("persistentVolumeClaim"):
            name = self.plane.ask("GET", f"{CORE}/persistentvolumeclaims/{claim['claimName']}")["spec"]["volumeName"]
            return self.kubelet.directory / "volumes" / name
        files = {}
        if secret := volume.get("secret"):
            data = self.plane.ask("GET", f"{CORE}/secrets/{secret['secretName']}")["data"]
            files = {key: base64.b64decode(value).decode() for key, value in data.items()}
        for source in volume.get("projected", {}).get("sources", []):
            if token := source.get("serviceAccountToken"):
                path = f"{CORE}/serviceaccounts/{self.pod['spec']['serviceAccountName']}/token"
                files[token["path"]] = self.plane.ask("POST", path, {"spec": {}})["status"]["token"]
            if config := source.get("configMap"):
                data = self.plane.ask("GET", f"{CORE}/configmaps/{config['name']}")["data"]
                files |= {item["path"]: data[item["key"]] for item in config["items"]}
            for item in source.get("downwardAPI", {}).get("items", []):
                files[item["path"]] = field_of(self.pod, item["fieldRef"]["fieldPath"])
        (directory := self.directory / volume["name"]).mkdir(parents=True, exist_ok=True)
        for name, text in files.items():
            if not (directory / name).exists() or (directory / name).read_text() != text:
                (directory / ".new").write_text(text)
                (directory / ".new").replace(directory / name)
        return directory

    def spawn(self, container):
        environment = {"KUBERNETES_SERVICE_HOST": ADDRESS, "KUBERNETES_SERVICE_PORT": str(PORT),
                       "PATH": "/usr/sbin:/usr/bin:/sbin:/bin", **self.kubelet.environment}
        for each in container.get("env", []):
            source = each.get("valueFrom", {})
            if "fieldRef" in source:
                environment[each["name"]] = field_of(self.pod, source["fieldRef"]["fieldPath"])
            elif "resourceFieldRef" in source:
                cores = container["resources"]["requests"]["cpu"]
                environment[each["name"]] = str(math.ceil(int(cores[:-1]) / 1000) if cores.endswith("m") else cores)
            else:
                environment[each["name"]] = each["value"]
        arguments = [re.sub(r"\$\((\w+)\)", lambda name: environment[name[1]], each) for each in container["args"]]
        script = [f"hostname {self.pod_name}", "mount -t tmpfs run /run", "mount -t tmpfs lib /var/lib"]
        for mount in container["volumeMounts"]:
            source, path = shlex.quote(str(self.volumes[mount["name"]])), mount["mountPath"]
            script += [f"mkdir -p {path}", f"mount --bind {'-o ro' if mount.get('readOnly') else ''} {source} {path}"]
        with open(self.log, "a") as log:
            self.process = subprocess.Popen(
                ["nsenter", f"--net=/run/netns/{self.address}", "unshare", "--mount", "--uts", "sh", "-ec",
                 "; ".join([*script, 'exec "$@"']), "sh", self.kubelet.binary, *arguments],
                env=environment, cwd="/", stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        return self.process

    def supervise(self, container):
        failures = 0
        while not self.is_deleted.is_set():
            if self.starts == 0 or self.process.poll() is not None:
                self.report(False)
                if self.starts > 0 and self.is_deleted.wait(0.5):
                    break
                self.spawn(container)
                self.starts += 1
            probe = container.get("readinessProbe")
            failures = 0 if not probe or self.probe(container, probe["httpGet"]) else failures + 1
            if failures == 0 or failures >= probe["failureThreshold"]:
                self.report(failures == 0)
            for volume in self.pod["spec"]["volumes"]:
                if "secret" in volume:
                    with contextlib.suppress(ApiError):
                        self.prepare(volume)
            self.is_deleted.wait(1)
        self.report(False)
        if self.process and self.process.poll() is None:
            time.sleep(container.get("lifecycle", {}).get("preStop", {}).get("sleep", {}).get("seconds", 0))
            self.process.terminate()
            self.process.wait(self.pod["spec"]["terminationGracePeriodSeconds"])

    def probe(self, container, request):
        port = next(each["containerPort"] for each in container["ports"] if each["name"] == request["port"])
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        # A kubelet does not verify the certificate either.
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        connection = (http.client.HTTPSConnection(self.address, port, timeout=5, context=context)
                      if request["scheme"] == "HTTPS" else http.client.HTTPConnection(self.address, port, timeout=5))
        try:
            connection.request("GET", request["path"])
            return connection.getresponse().status == 200
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()

    def report(self, is_ready):
        if is_ready == self.is_ready:
            return
        self.is_ready = is_ready
        now = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        ready = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": now}
        status = {"phase": "Running", "podIP": self.address, "conditions": [ready]}
        with contextlib.suppress(ApiError):
            self.plane.ask("PATCH", f"{CORE}/pods/{self.pod_name}/status",
                           {"metadata": {"uid": self.uid}, "status": status})

    def kill(self):
        if self.process:
            self.process.kill()


class Kubelet(threading.Thread):
    """`on_deletion` is called with a Pod when its deletion is first seen, before its process is stopped."""

    def __init__(self, plane, binary, directory, environment):
        super().__init__(daemon=True)
        self.plane, self.binary, self.directory, self.environment = plane, binary, directory, environment
        self.pods, self.networks = {}, set()
        self.on_deletion = lambda pod: None
        self.is_stopping = threading.Event()

    def start(self):
        hosts = ["127.0.0.1 localhost"]
        for name, address in ADDRESSES.items():
            release = name.split("-")[0]
            hosts.append(f"{address} {name}.{release}.default.svc {name}.{EXTERNAL_DOMAIN}")
        hosts += [f"{ADDRESSES[release + '-0']} {release}-clients.default.svc" for release in RELEASES]
        (self.directory / "hosts").write_text("\n".join(hosts) + "\n")
        shell(f"mount --bind {self.directory}/hosts /etc/hosts")
        for number in range(2 * len(ZONES)):
            name = f"worker-{number}"
            labels = {"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": ZONES[number % len(ZONES)]}
            status = {"capacity": {"cpu": "8", "memory": "32Gi", "pods": "10"},
                      "conditions": [{"type": "Ready", "status": "True"}]}
            self.plane.ask("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": labels}, "status": status})
            self.plane.ask("PATCH", f"/api/v1/nodes/{name}", {"spec": {"taints": None}})
        self.plane.ask("POST", "/apis/storage.k8s.io/v1/storageclasses", {
            "metadata": {"name": "disks", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
            "provisioner": "disks.test", "allowVolumeExpansion": True})
        super().start()

    def stop(self):
        self.is_stopping.set()
        self.join()
        for pod in self.pods.values():
            pod.is_deleted.set()
            pod.kill()
        for pod in self.pods.values():
            pod.join()

    def connect(self, address):
        if address in self.networks:
            return
        self.networks.add(address)
        link, inside = "pod" + address.split(".")[-1], f"nsenter --net=/run/netns/{address} ip"
        shell(f"mkdir -p /run/netns; touch /run/netns/{address}; unshare --net=/run/netns/{address} true;"
              f"ip link add {link} type veth peer name eth0 netns {address}; ip link set {link} master pods up;"
              f"{inside} addr add {address}/24 dev eth0; {inside} link set eth0 up; {inside} link set lo up")

    def run(self):
        while not self.is_stopping.wait(0.3):
            try:
                self.serve_claims()
                self.serve_pods()
            except (ApiError, OSError):
                traceback.print_exc()

    def serve_pods(self):
        listed = {pod["metadata"]["uid"]: pod for pod in self.plane.ask("GET", f"{CORE}/pods")["items"]}
        for uid, pod in listed.items():
            if uid not in self.pods and pod["spec"].get("nodeName"):
                self.pods[uid] = Pod(self, pod)
                self.pods[uid].start()
        for uid, running in self.pods.items():
            is_deleted = uid not in listed or "deletionTimestamp" in listed[uid]["metadata"]
            if is_deleted and not running.is_deleted.is_set():
                self.on_deletion(running)
                running.is_deleted.set()

    def serve_claims(self):
        for claim in self.plane.ask("GET", f"{CORE}/persistentvolumeclaims")["items"]:
            metadata, name = claim["metadata"], "volume-" + claim["metadata"]["uid"]
            size = {"storage": claim["spec"]["resources"]["requests"]["storage"]}
            if not (self.directory / "volumes" / name).exists():
                (self.directory / "volumes" / name).mkdir(parents=True)
                self.plane.ask("POST", "/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": {
                    "capacity": size, "accessModes": ["ReadWriteOnce"], "storageClassName": "disks",
                    "csi": {"driver": "disks.test", "volumeHandle": name},
                    "claimRef": {key: metadata[key] for key in ("name", "namespace", "uid")}}})
            elif claim["status"].get("phase") == "Bound" and claim["status"]["capacity"] != size:
                self.plane.ask("PATCH", f"/api/v1/persistentvolumes/{name}", {"spec": {"capacity": size}})
                self.plane.ask("PATCH", f"{CORE}/persistentvolumeclaims/{metadata['name']}/status",
                               {"status": {"capacity": size}})

    def running(self, prefix):
        return [pod for pod in list(self.pods.values()) if pod.pod_name.startswith(prefix) and pod.is_alive()]

    def lose_volume(self, pod_name):
        """The disk is gone: the process dies and cannot start again, and the PersistentVolume disappears."""
        pod, = self.running(pod_name)
        lost, pod.volumes["data"] = pod.volumes["data"], self.directory / "nowhere"
        pod.kill()
        pod.process.wait()
        shutil.rmtree(lost / "data")
        self.plane.ask("DELETE", f"/api/v1/persistentvolumes/{lost.name}")
        self.plane.ask("PATCH", f"/api/v1/persistentvolumes/{lost.name}", {"metadata": {"finalizers": None}})
