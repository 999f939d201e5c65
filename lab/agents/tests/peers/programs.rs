//! The real powerman, recorded through fence_powerman. It checks the device of the corpus, the replay and the learner.

use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::process::{Command, Stdio};
use std::time::Instant;

use fencelab_base::process::ProcessGroup;
use fencelab_peers::HANG_LIMIT;

use crate::clients::power::installed;
use crate::fixture::Fixture;

#[test]
fn the_real_powerman_is_recorded_replayed_and_learnt() {
    let root = installed("FENCELAB_POWER_CLIENTS", "power-clients").canonicalize().unwrap();
    let root = root.display();
    let folder = Fixture::new();
    // The daemon cannot let the kernel choose a port, so it gets one that was free a moment ago.
    let address = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap().local_addr().unwrap();
    let configuration = format!(
        "listen \"{address}\"\ninclude \"{root}/etc/powerman/vpc.dev\"\n\
         device \"pdu\" \"vpc\" \"{root}/usr/sbin/vpcd |&\"\nnode \"node[1-4]\" \"pdu\" \"[0-3]\"\n"
    );
    folder.write("powerman.conf", &configuration);
    let mut daemon = Command::new(format!("{root}/usr/sbin/powermand"));
    daemon.args(["-f", "-c", &folder.path_text("powerman.conf")]).stdin(Stdio::null()).stderr(Stdio::null());
    let _daemon = ProcessGroup::spawn(daemon).unwrap();
    let begun = Instant::now();
    while TcpStream::connect(address).is_err() {
        assert!(begun.elapsed() < HANG_LIMIT, "powermand does not listen at {address}");
        std::thread::yield_now();
    }

    // The agent takes a plug only on standard input.
    folder.write_program(
        "fence_powerman",
        "#!/bin/sh\nfor word; do echo \"${word#--}\"; done | /usr/sbin/fence_powerman\n",
    );
    let agent = "./fence_powerman --powerman_path={stand-ins}/powerman --delay=0 --power_wait=0 --ip=127.0.0.1 --plug=node2";
    let record =
        format!("record --link command --device {root}/usr/bin/powerman --vendor LLNL --model powerman");
    for action in ["on", "off"] {
        let line =
            format!("{record} -o {action}.jsonl -- {agent} --ipport={} --action={action}", address.port());
        folder.expect(&line, 0, "3 calls");
    }
    folder.expect(&format!("replay off.jsonl -- {agent} --action=off"), 0, "Powered OFF");
    folder.expect("verify llnl/powerman off.jsonl", 0, "fits");
    folder.expect(
        "learn on.jsonl off.jsonl --plugs node1 -o learnt",
        0,
        "--off node2` is the power command `off`",
    );
    let test = "test learnt --agent /usr/sbin/fence_powerman --option delay=0 --option power_wait=0";
    folder.expect(&format!("{test} --suite regression"), 0, "");
    folder.expect(
        &format!(
            "{test} --suite properties --property every-action --action off --power on --plug node1 --fault="
        ),
        0,
        "",
    );
}
