//! The tools agree with each other about every device of the corpus.
//!
//! An agent is recorded at the emulated device. The device must fit these recordings. `import` or `learn` must make a device of
//! them without a complaint, `contribute` must accept them, and the agent must switch both results. It must also
//! switch the draft that only replays them.
//!
//! `cargo test` plays one PDU and one BMC, with the built-in agents, in memory and in virtual time. The
//! target `searches` plays all devices that speak SNMP or IPMI.
//! `cargo xtask campaign agreement` plays all devices, with the newest agents of ClusterLabs where none is built in.
//! `FENCELAB_DEVICES` chooses the ids that contain one of its words, which commas separate, and
//! `FENCELAB_SEED` draws other plugs. The files of a device that fails are kept.

mod sweep;

#[test]
fn every_device_is_recorded_verified_made_again_contributed_and_switched() {
    sweep::assert_tools_agree(|id| fencelab_peers::is_campaign() || ["apc/rpdu", "hpe/ilo4"].contains(&id));
}
