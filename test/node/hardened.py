"""hardened.py COMMAND...: runs a command under the seccomp filters that systemd sets up for a unit with

    SystemCallFilter=@system-service pkey_alloc pkey_free pkey_mprotect
    SystemCallFilter=~@privileged @resources
    RestrictAddressFamilies=~AF_NETLINK
"""

import ctypes
import errno
import os
import socket
import subprocess
import sys

KILL_PROCESS, ERRNO, ALLOW = 0x80000000, 0x00050000, 0x7FFF0000
EQUALS = 4
seccomp = ctypes.CDLL("libseccomp.so.2")
seccomp.seccomp_init.restype = ctypes.c_void_p


class Comparison(ctypes.Structure):
    _fields_ = [("argument", ctypes.c_uint), ("operator", ctypes.c_int), ("values", ctypes.c_uint64 * 2)]


def calls_of(name):
    if not name.startswith("@"):
        return {name}
    lines = subprocess.check_output(["systemd-analyze", "syscall-filter", name], text=True).splitlines()[1:]
    return {call for line in lines if line.strip() and "#" not in line for call in calls_of(line.strip())}


def load_filter(default, action, calls, *comparisons):
    context = ctypes.c_void_p(seccomp.seccomp_init(default))
    array = (Comparison * len(comparisons))(*comparisons)
    for call in calls:
        # A call that this architecture lacks is not added.
        seccomp.seccomp_rule_add_array(context, action, seccomp.seccomp_syscall_resolve_name(call.encode()), len(array), array)
    if seccomp.seccomp_load(context) != 0:
        sys.exit("the seccomp filter cannot be loaded")


allowed = calls_of("@system-service") - calls_of("@privileged") - calls_of("@resources")
load_filter(ALLOW, ERRNO | errno.EAFNOSUPPORT, ["socket"], Comparison(0, EQUALS, (socket.AF_NETLINK, 0)))
load_filter(KILL_PROCESS, ALLOW, allowed | {"pkey_alloc", "pkey_free", "pkey_mprotect"})
os.execvp(sys.argv[1], sys.argv[1:])
