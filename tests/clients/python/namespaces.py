# Braid, Apache-2.0.
#
# Mounts and a network of the test's own.
import ctypes
import os
import pathlib
import subprocess
import unittest

NEW_MOUNTS, NEW_USERS, NEW_NETWORK = 0x20000, 0x10000000, 0x40000000


def shell(lines):
    subprocess.run(["sh", "-ec", lines], check=True, env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"})


def enter_isolated_network():
    """For clients that look for an address of their own. The network has one, and leads nowhere."""
    enter_namespaces()
    shell("ip link add one type veth peer name two; ip addr add 10.99.0.1/24 dev one; ip link set dev one up; ip link set dev two up")


def enter_namespaces():
    """Nothing of what follows is seen outside this process and its children."""
    user, group, unshare = os.getuid(), os.getgid(), ctypes.CDLL(None).unshare
    if unshare(NEW_MOUNTS | NEW_NETWORK) != 0:
        if unshare(NEW_USERS | NEW_MOUNTS | NEW_NETWORK) != 0:
            raise unittest.SkipTest("this machine gives no namespaces")
        for name, text in [("setgroups", "deny"), ("uid_map", f"0 {user} 1"), ("gid_map", f"0 {group} 1")]:
            pathlib.Path("/proc/self", name).write_text(text)
    shell("mount --make-rprivate /; mount -t tmpfs run /run; ip link set lo up; echo 1 > /proc/sys/net/ipv4/ip_forward")
