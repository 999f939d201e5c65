"""main.py CLIENT [WORD]: runs the pairs of a client, or those whose title has the word. See ../power.rs."""

import importlib
import os
import subprocess
import sys
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path


def import_own(name):
    """Imports a module of this folder without leaving compiled files in the source."""
    sys.dont_write_bytecode = True
    module = importlib.import_module(name)
    sys.dont_write_bytecode = False
    return module


bench = import_own("bench")
page = import_own("page")


def check(client, pair):
    """Switches the plug off and on. The client must see each state, and no other plug may move."""
    device = pair.emulator
    for count, power in enumerate(["off", "on"], 1):
        if pair.only_reads:
            device.switch(pair.plug, power)
        else:
            client.switch(pair, power)
        bench.wait_until(lambda count=count: len(device.changes()) >= count, f"a plug goes {power}")
        if client.reads(pair):
            bench.wait_until(lambda power=power: client.read(pair) == power, f"the client reads {power}")
    assert device.changes() == [(pair.plug, "off"), (pair.plug, "on")], device.changes()


def passes(client, pair):
    try:
        check(client, pair)
    except Exception:
        print(f"FAILED {pair}\n{traceback.format_exc()}{pair.emulator.last_requests()}", flush=True)
        return False
    print(f"ok {pair}\n", end="", flush=True)
    return True


def main(name, word=""):
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    # net-snmp's programs need no MIBs here, and keep nothing on the machine.
    os.environ.update(MIBS="", SNMP_PERSISTENT_DIR=str(Path.cwd()), no_proxy="*")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    all_pairs = bench.read_pairs(name)
    pairs = [pair for pair in all_pairs if word in str(pair)]
    assert pairs, "there is no such pair"
    with ThreadPoolExecutor(len(pairs)) as pool:
        list(pool.map(bench.Pair.start, pairs))
        client = import_own(f"with_{name}").Client(pairs)
        results = list(pool.map(lambda pair: passes(client, pair), pairs))
    page.check(name, all_pairs, client.drivers())
    return 0 if all(results) else 1


# This is the first process of its namespace, so the kernel ends the devices and daemons with it.
sys.exit(main(*sys.argv[1:]))
