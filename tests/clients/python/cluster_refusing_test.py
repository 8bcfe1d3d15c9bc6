# Braid, Apache-2.0.
#
# Who is not let into a cluster, and is told why.
import pathlib
import shutil
import socket
import ssl
import time

from authority import Authority
from broker import HOST, eventually
from cluster_case import SECRET, ClusterCase


class Refusing(ClusterCase):
    def test_who_cannot_prove_secret_or_token(self):
        one, *_ = nodes = self.formed(SECRET)
        token = one.braid("cluster", "join-token", "--valid-for", "1s")["token"]
        runs_out = time.monotonic() + 1
        for settings, sentence in [([self.seed_list], "cluster.secret is not the same"),
                                   ([self.seed_list, "cluster.secret=another"], "cluster.secret is not the same"),
                                   ([self.seed_list, SECRET, "node.cluster_id=other"], 'cluster "other"'),
                                   ([f"cluster.join_token={token}"], "the join token has expired")]:
            if token in settings[0]:
                eventually(lambda: time.monotonic() > runs_out)
            guest = self.node(4, *settings)
            guest.launch()
            guest.says(sentence)
            self.assertEqual(guest.stop(), 0)
            self.assertFalse((guest.data / "catalog.db").exists())
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        for _ in range(2):
            with self.assertRaises(ssl.SSLError), context.wrap_socket(socket.create_connection((HOST, one.ports["cluster"]))) as peer:
                peer.recv(1)
            context.load_cert_chain(*Authority(one.directory, "stranger").issue("node 4")[:2])
        self.whole(*nodes)
        self.assertNotIn(SECRET.split("=")[1], one.text())
        far = ["serve", "--check", "--set", "cluster.seeds=192.0.2.1:7400"]
        self.assertIn("cluster.secret", one.on_data(*far).stderr)
        self.assertEqual(one.on_data(*far, "--set", "security.authentication=off").returncode, 0)

    def test_a_copied_directory_an_old_one_and_another_clusters(self):
        one, two, three = nodes = self.formed()
        self.assertEqual(three.stop(), 0)
        copy = self.node(4, self.seed_list)
        shutil.copytree(three.data, copy.data)
        copy.launch()
        copy.ends_with("or a copy of it")
        self.start(three)
        three.braid("topic", "create", "later")
        three.empty()
        shutil.copytree(copy.data, three.data)
        self.start(three)
        three.says("restored from an old copy")
        self.assertEqual(three.topics(), {"later"})
        stranger = self.node(5)
        stranger.start()
        stranger.braid("cluster", "join-token")
        stranger.kill()
        stranger.settings.append(self.seed_list)
        stranger.launch()
        stranger.says("belongs to another cluster")
        self.whole(*nodes)

    def test_given_certificates_stand_in_place_of_a_secret(self):
        nodes = self.seeds()
        guest = self.node(4, self.seed_list)
        ours, other = (Authority(guest.directory, name) for name in ("nodes", "other"))
        both = ours.write("both.pem", b"".join(pathlib.Path(each.certificate).read_bytes() for each in (ours, other)))
        for node in (*nodes, guest):
            identity = (other if node is guest else ours).issue("node")
            node.settings += [f"cluster.tls.certificate={identity.certificate}", f"cluster.tls.key={identity.key}",
                              f"cluster.tls.ca={both if node is guest else ours.certificate}"]
        guest.settings += [f"tls.certificate={identity.certificate}", f"tls.key={identity.key}",
                           f"tls.client_ca={other.certificate}",
                           *(f"listeners.{name}.tls_port=0" for name in ("mqtt", "kafka", "amqp", "http"))]
        self.start(*nodes)
        guest.launch()
        guest.says("a client with a certificate of CN=other can join as a node")
        nodes[0].says("certificate is refused")
        guest.says("refuses this node's certificate")
        self.whole(*nodes)
