"""Real clients against emulated devices. The program is the one in PATH, or beside the installed module."""

import copy
import os
import select
import signal
import subprocess
import sys
import warnings
from pathlib import Path

import fencelab
import pytest

OUTLET_3 = "1.3.6.1.4.1.318.1.1.12.3.3.1.1.4.3"


def snmp(program, pdu, *arguments):
    command = [program, "-v1", "-c", pdu.password, "-Oqv", f"{pdu.address}:{pdu.port}", *arguments]
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout.strip()


def ipmitool(bmc, *arguments):
    command = ["ipmitool", "-I", "lanplus", "-H", bmc.address, "-p", str(bmc.port), "-U", bmc.user, "-E"]
    environment = {**os.environ, "IPMI_PASSWORD": bmc.password}
    return subprocess.run([*command, *arguments], check=True, capture_output=True, text=True, env=environment).stdout


def test_snmpset_switches_the_plug():
    with fencelab.emulate("apc/rpdu") as pdu:
        assert snmp("snmpget", pdu, OUTLET_3) == "1"
        snmp("snmpset", pdu, OUTLET_3, "i", "2")
        # The PDU takes half a second, and clients have to ask for the state until then.
        while snmp("snmpget", pdu, OUTLET_3) != "2":
            pass
        assert pdu.plugs["3"] == "off"
        assert pdu.plugs["4"] == "on"
        assert [change["cause"] for change in pdu.timeline()["changes"]] == ["request"]
        assert pdu.requests()


def test_a_plug_that_the_test_switches_is_seen_by_ipmitool(fencelab_emulate):
    bmc = fencelab_emulate("dell/idrac9", plugs={"system": "off"})
    assert "off" in ipmitool(bmc, "chassis", "power", "status")
    bmc.set_plug("system", "on")
    assert "on" in ipmitool(bmc, "chassis", "power", "status")


def test_a_fault_makes_the_device_lie(fencelab_emulate):
    bmc = fencelab_emulate("dell/idrac9", faults=["others-state@status"])
    assert "off" in ipmitool(bmc, "chassis", "power", "status")
    assert bmc.plugs == {"system": "on"}
    assert bmc.faults == ["others-state@status"]
    bmc.faults = []
    assert "on" in ipmitool(bmc, "chassis", "power", "status")


@pytest.mark.parametrize(
    ("page", "number"), [("docs/start/install.md", 1), ("python/README.md", 1), ("python/README.md", 2)]
)
def test_the_examples_of_the_manual_work(tmp_path, page, number):
    text = (Path(__file__).parents[2] / page).read_text()
    example = tmp_path / "test_example.py"
    example.write_text(text.split("```python\n")[number].split("```")[0])
    (tmp_path / "fence_mine").symlink_to(Path(__file__).parents[2] / "docs/examples/fence_mine")
    runner = ["-m", "pytest", "-q"] if "def test" in example.read_text() else []
    subprocess.run([sys.executable, *runner, example], check=True, cwd=tmp_path)


def test_faults_that_are_changed_in_place_reach_the_device(fencelab_emulate):
    bmc = fencelab_emulate("dell/idrac9")
    bmc.faults.append("others-state@status")
    assert "off" in ipmitool(bmc, "chassis", "power", "status")
    bmc.faults += ["not-done@off"]
    del bmc.faults[0]
    copy.copy(bmc.faults).clear()
    assert bmc.faults == ["not-done@off"]
    with pytest.raises(fencelab.FencelabError, match="sabotage"):
        bmc.faults.extend(["sabotage"])
    bmc.faults.clear()
    assert bmc.faults == []


def test_the_expected_state_can_be_built_from_the_plugs(fencelab_emulate):
    pdu = fencelab_emulate("apc/rpdu")
    expected = {**pdu.plugs, "4": "off"}
    assert pdu.plugs != expected
    pdu.set_plug("4", "off")
    assert pdu.plugs == expected


def test_a_change_that_would_be_lost_raises_an_error(fencelab_emulate):
    pdu = fencelab_emulate("apc/rpdu")
    with pytest.raises(TypeError):
        pdu.plugs["3"] = "off"
    for name in ["fault", "user", "password"]:
        with pytest.raises(AttributeError):
            setattr(pdu, name, "other")


def test_a_warning_is_shown_and_not_raised_if_warnings_are_errors():
    with warnings.catch_warnings(record=True) as shown:
        warnings.simplefilter("error")
        fencelab.emulate("dell/idrac9", faults=["not-done@off"]).close()
    assert [str(warning.message) for warning in shown] == ["the fault not-done@off of dell/idrac9 never acted"]


def test_settling_waits_for_a_late_command(fencelab_emulate):
    bmc = fencelab_emulate("supermicro/x11", faults=["done-late(1s)@off"], delays=False)
    ipmitool(bmc, "chassis", "power", "off")
    bmc.settle()
    [change] = bmc.timeline()["changes"]
    [command] = [request for request in bmc.requests() if request["number"] == change["request"]]
    assert change["at"] - command["at"] == pytest.approx(1, abs=0.001)


def test_waiting_in_vain_raises(fencelab_emulate):
    pdu = fencelab_emulate("apc/rpdu")
    with pytest.raises(fencelab.FencelabError, match="plug 3 of apc/rpdu is not off"):
        pdu.wait_for(3, "off", timeout=0)
    with pytest.raises(fencelab.FencelabError, match="cannot wait for plug 99"):
        pdu.wait_for(99, "off")


def test_a_fault_that_never_acted_is_named():
    with pytest.warns(UserWarning, match="not-done@off"), fencelab.emulate("dell/idrac9", faults=["not-done@off"]):
        pass


def test_the_login_is_the_given_one(fencelab_emulate):
    bmc = fencelab_emulate("dell/idrac9", user="root", password="walnut77")
    assert (bmc.user, bmc.password) == ("root", "walnut77")
    assert "on" in ipmitool(bmc, "chassis", "power", "status")


@pytest.fixture
def recorded_off(tmp_path):
    path = tmp_path / "off.jsonl"
    with fencelab.emulate("dell/idrac9") as bmc:
        record = ["-m", "fencelab", "record", "--link=ipmi", f"--device={bmc.address}:{bmc.port}", f"--output={path}"]
        client = ["ipmitool", "-I", "lanplus", "-H", "{host}", "-p", "{port}", "-U", bmc.user, "-P", bmc.password]
        environment = {**os.environ, "FENCELAB_BMC_PASSWORD": bmc.password}
        subprocess.run([sys.executable, *record, "--", *client, "chassis", "power", "off"], check=True, env=environment)
    return path


def test_a_transcript_follows_the_recorded_command(recorded_off):
    with fencelab.emulate(recorded_off) as bmc:
        assert bmc.plugs == {"system": "on"}
        ipmitool(bmc, "chassis", "power", "off")
        bmc.wait_for("system", "off")


def test_a_transcript_raises_for_another_command(recorded_off):
    bmc = fencelab.emulate(recorded_off)
    with pytest.raises(subprocess.CalledProcessError):
        ipmitool(bmc, "chassis", "power", "cycle")
    with pytest.raises(fencelab.FencelabError, match="differs from the transcript"):
        bmc.close()


def test_the_fixture_serves_each_transcript_of_a_rack(fencelab_emulate, recorded_off, tmp_path):
    folder = tmp_path / "rack"
    folder.mkdir()
    for name in ("bmc1", "bmc2"):
        (folder / f"{name}.jsonl").write_bytes(Path(recorded_off).read_bytes())

    rack = fencelab_emulate(folder, delays=False)

    assert list(rack) == ["bmc1", "bmc2"]
    ipmitool(rack["bmc1"], "chassis", "power", "off")
    assert [list(bmc.plugs.values()) for bmc in rack.values()] == [["off"], ["on"]]
    with pytest.raises(subprocess.CalledProcessError):
        ipmitool(rack["bmc2"], "chassis", "power", "cycle")
    with pytest.raises(fencelab.FencelabError, match="differs from the transcript"):
        rack.close()


def test_a_console_has_an_endpoint_for_each_protocol(fencelab_emulate):
    endpoints = fencelab_emulate("wti/nps").endpoints
    assert endpoints["telnet"].port != endpoints["ssh"].port
    assert Path(endpoints["serial"].path).is_char_device()


def test_errors_say_what_is_wrong(fencelab_emulate):
    with pytest.raises(fencelab.FencelabError, match="acme/none"):
        fencelab.emulate("acme/none")
    pdu = fencelab_emulate("apc/rpdu")
    with pytest.raises(fencelab.FencelabError, match="99"):
        pdu.set_plug(99, "off")
    with pytest.raises(fencelab.FencelabError, match="sabotage"):
        pdu.faults = ["sabotage"]


def test_nothing_answers_after_the_end():
    with fencelab.emulate("apc/rpdu") as pdu:
        pass
    pdu.close()
    with pytest.raises(fencelab.FencelabError, match="does not answer"):
        _ = pdu.plugs


@pytest.mark.parametrize("how", [signal.SIGINT, signal.SIGTERM, signal.SIGKILL])
def test_the_device_ends_with_an_interrupted_pytest(tmp_path, how):
    test = tmp_path / "test_waits.py"
    test.write_text(
        "import signal\n"
        # A job in the background of a script is started with this signal ignored.
        "signal.signal(signal.SIGINT, signal.default_int_handler)\n"
        "def test_waits(fencelab_emulate):\n"
        "    print('process', fencelab_emulate('apc/rpdu')._process.pid, flush=True)\n"
        "    signal.pause()\n"
    )
    command = [sys.executable, "-m", "pytest", "-s", "-p", "no:cacheprovider", str(test)]
    pytest_process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
    device = next(int(line.split()[-1]) for line in pytest_process.stdout if "process" in line)
    ended = os.pidfd_open(device)
    pytest_process.send_signal(how)
    pytest_process.communicate()
    # Readable once the process has ended.
    assert select.select([ended], [], [], 30)[0]
    os.close(ended)
