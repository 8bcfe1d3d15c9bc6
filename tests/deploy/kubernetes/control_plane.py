# Braid, Apache-2.0.
#
# A real Kubernetes control plane: etcd, the API server, the controllers and the scheduler. The caller must have entered
# a network namespace of its own, in which this makes a bridge for the pods.
import http.client
import json
import secrets
import ssl
import subprocess
import threading
import time

from namespaces import shell

ADDRESS, PORT = "10.99.0.1", 6443
CONTROLLERS = ("statefulset,deployment,replicaset,garbagecollector,disruption,persistentvolume-binder,pvc-protection,"
               "pv-protection,serviceaccount,root-ca-cert-publisher")


class ApiError(Exception):
    def __init__(self, status, text):
        super().__init__(f"{status}: {text}")
        self.status = status


def wait_for(condition, what, seconds=120):
    """Returns the first true value of `condition`. `what` may be a function that describes the failure."""
    deadline = time.monotonic() + seconds
    while not (value := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"gave up waiting for {what() if callable(what) else what}")
        time.sleep(0.2)
    return value


class ControlPlane:
    def __init__(self, programs, directory):
        self.programs, self.directory = programs, directory
        self.token = secrets.token_hex(16)
        self.authority = directory / "certificates/apiserver.crt"
        self.environment = {"PATH": f"{programs}:/usr/bin:/bin", "HOME": str(directory),
                            "KUBECONFIG": str(directory / "kubeconfig")}
        self.processes = []
        self.connections = threading.local()

    def start(self):
        shell(f"ip link add pods type bridge; ip addr add {ADDRESS}/24 dev pods; ip link set pods up")
        self.run("openssl", "genrsa", "-out", "accounts.key", "2048")
        (self.directory / "tokens").write_text(f"{self.token},admin,1,system:masters\n")
        cluster = {"server": f"https://{ADDRESS}:{PORT}", "certificate-authority": str(self.authority)}
        (self.directory / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": "default"}}],
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": self.token}}]}))
        etcd = "http://127.0.0.1:2379"
        self.spawn("etcd", "--data-dir=etcd", f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}",
                   "--listen-peer-urls=http://127.0.0.1:2380")
        self.spawn("kube-apiserver", f"--etcd-servers={etcd}", "--cert-dir=certificates", f"--bind-address={ADDRESS}",
                   f"--secure-port={PORT}", f"--advertise-address={ADDRESS}", "--service-cluster-ip-range=10.98.0.0/24",
                   "--token-auth-file=tokens", "--authorization-mode=RBAC", "--service-account-issuer=test",
                   "--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key")
        wait_for(self.is_ready, lambda: (self.directory / "kube-apiserver.log").read_text()[-3000:])
        shared = ("--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0")
        self.spawn("kube-controller-manager", *shared, f"--controllers={CONTROLLERS}", "--pvclaimbinder-sync-period=2s",
                   f"--root-ca-file={self.authority}")
        self.spawn("kube-scheduler", *shared)

    def stop(self):
        for process in self.processes:
            process.kill()
            process.wait()

    def spawn(self, program, *arguments):
        with open(self.directory / f"{program}.log", "w") as log:
            self.processes.append(subprocess.Popen([self.programs / program, *arguments], cwd=self.directory,
                                                   env=self.environment, stdout=log, stderr=log))

    def is_ready(self):
        try:
            return self.ask("GET", "/readyz", as_json=False) and self.ask("GET", "/api/v1/namespaces/default")
        except (OSError, ApiError):
            return False

    def run(self, *command, stdin=None, succeeds=True):
        """Returns the output of kubectl, Helm or another program, or its errors if it is meant to fail."""
        done = subprocess.run(list(map(str, command)), cwd=self.directory, env=self.environment, input=stdin, text=True,
                              capture_output=True, timeout=180, check=False)
        assert (done.returncode == 0) == succeeds, f"{command}: {done.stdout}{done.stderr}"
        return done.stdout if succeeds else done.stdout + done.stderr

    def ask(self, method, path, body=None, as_json=True):
        """Each thread keeps its connection."""
        if not getattr(self.connections, "own", None):
            context = ssl.create_default_context(cafile=self.authority)
            self.connections.own = http.client.HTTPSConnection(ADDRESS, PORT, context=context, timeout=60)
        media = "application/merge-patch+json" if method == "PATCH" else "application/json"
        try:
            self.connections.own.request(method, path, None if body is None else json.dumps(body),
                                         {"Authorization": f"Bearer {self.token}", "Content-Type": media})
            answer = self.connections.own.getresponse()
            text = answer.read().decode()
        except (OSError, http.client.HTTPException) as error:
            self.connections.own.close()
            raise OSError(error) from error
        if answer.status >= 300:
            raise ApiError(answer.status, text)
        return json.loads(text) if as_json else text

    def find(self, path):
        """Returns None if there is no such object."""
        try:
            return self.ask("GET", path)
        except ApiError as error:
            if error.status != 404:
                raise
            return None
