"""Prints the load of the engine's host once a second, as JSON: sample-host.py PID START_TICKS.

It runs in the host's PID namespace, without privileges. The arguments identify the process of
vault-drill, which may be in another namespace or on another kernel. `host-sampler.ts` has the format.
"""

import collections
import json
import os
import re
import sys
import threading
import time

TICK_MS = 1000 / os.sysconf("SC_CLK_TCK")
TIMER_MS = 25
# A stall of this length ends the sample early, so that the sample shows when the stall ended.
STALL_MS = 250
# A sampler whose run was killed must not write its log forever.
LIFETIME_MS = 24 * 3600 * 1000
KERNEL_THREAD = 0x00200000
ENGINE = ("docker", "containerd", "runc", "crun", "podman", "conmon", "rootless", "slirp", "pasta")
# The engine starts a shim for each container. Its arguments contain the container's ID.
SHIMS = ("containerd-shim", "conmon")

Process = collections.namedtuple("Process", "name parent flags ticks start")


def now():
    return 1000 * time.monotonic()


def read(path):
    try:
        with open(path, "rb", buffering=0) as file:
            return file.read().decode("latin1")
    except OSError:
        return ""  # The process has exited, or the kernel does not have this file.


def read_processes():
    processes = {}
    for pid in filter(str.isdigit, os.listdir("/proc")):
        head, _, tail = read(f"/proc/{pid}/stat").rpartition(")")
        if fields := tail.split():
            ticks = sum(map(int, fields[11:15]))  # This includes children that have exited.
            name = head.partition("(")[2]
            processes[pid] = Process(name, fields[1], int(fields[6]), ticks, fields[19])
    return processes


def is_harness(pid, processes):
    """Whether a process is vault-drill, or one of its descendants."""
    while process := processes.get(pid):
        if process.start == sys.argv[2]:
            if re.search(rf"NSpid:.*\t{sys.argv[1]}\n", read(f"/proc/{pid}/status")):
                return True
        pid = process.parent
    return False


def find_ids(text):
    return " ".join(sorted(set(re.findall("[0-9a-f]{64}", text))))


def find_shims(pid, processes):
    """Returns the IDs of the containers whose shim is this process or one of its ancestors."""
    arguments = ""
    while process := processes.get(pid):
        if process.name in SHIMS:
            arguments += read(f"/proc/{pid}/cmdline")
        pid = process.parent
    return find_ids(arguments)


def find_owner(pid, processes):
    """Returns "harness", or the IDs of the containers that a process works for."""
    if is_harness(pid, processes) or int(pid) == os.getpid():
        return "harness"
    # A shim starts and stops its container from outside the cgroup, and inherits the ticks of each
    # `docker exec`. While a cluster restarts, its shims can use more than a core.
    if containers := find_shims(pid, processes):
        return containers
    process = processes[pid]
    is_of_daemon = processes.get(process.parent, process).name == "dockerd"  # such as iptables
    if process.flags & KERNEL_THREAD or process.name.startswith(ENGINE) or is_of_daemon:
        return "harness"
    return find_ids(read(f"/proc/{pid}/cgroup"))


def sum_by_owner(before, after):
    def has_survived(pid):
        return pid in before and pid in after and before[pid].start == after[pid].start

    # A parent inherits all ticks of a child that has exited, including those that were counted.
    counted = collections.Counter()
    for pid, process in before.items():
        while pid in before and not has_survived(pid):
            pid = before[pid].parent
        counted[pid] += process.ticks
    used = collections.Counter()
    for pid, process in after.items():
        ticks = process.ticks - (counted[pid] if has_survived(pid) else 0)
        if ticks > 0:
            used[find_owner(pid, after)] += TICK_MS * ticks
    return used


def read_counters():
    ticks = [int(field) for field in read("/proc/stat").split()[1:9]]
    counters = {
        "lengthMs": now(),
        "idleMs": TICK_MS * (ticks[3] + ticks[4]),
        "stealMs": TICK_MS * ticks[7],
    }
    if pressure := re.search(r"total=(\d+)", read("/proc/pressure/cpu")):
        counters["pressureMs"] = int(pressure[1]) / 1000
    return counters


class Disk(threading.Thread):
    """Measures fsync in its own thread, so that a slow disk does not look like a stall."""

    daemon = True
    last_ms = 0
    since = None

    def run(self):
        with open("/tmp/probe", "wb", buffering=0) as file:
            while True:
                self.since = now()
                file.write(b".")
                os.fsync(file.fileno())
                self.last_ms, self.since = now() - self.since, None
                time.sleep(1)

    def worst_ms(self):
        return max(self.last_ms, now() - (self.since or now()))


def main():
    disk = Disk()
    disk.start()
    counters, processes = read_counters(), read_processes()
    started = woken = now()
    while woken - started < LIFETIME_MS:
        delay = 0
        while woken - counters["lengthMs"] < 1000 and delay < STALL_MS:
            time.sleep(TIMER_MS / 1000)
            due, woken = woken + TIMER_MS, now()
            delay = max(delay, woken - due)
        new_counters, new_processes = read_counters(), read_processes()
        reading = {name: new_counters[name] - value for name, value in counters.items()}
        reading.update(at=woken, cores=os.cpu_count(), delayMs=delay, diskMs=disk.worst_ms())
        print(json.dumps({**reading, "usedMs": sum_by_owner(processes, new_processes)}), flush=True)
        counters, processes = new_counters, new_processes


if __name__ == "__main__":
    main()
