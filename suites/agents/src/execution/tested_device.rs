//! One emulated device in the rack of a tested command.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use fencelab_base::sync::lock;
use fencelab_devices::fault::Fault;
use fencelab_devices::replay::JobOptions;
use fencelab_devices::{Credentials, Device, DeviceSpec, IpmiFace, Power};
use fencelab_learn::RecordedJob;
use fencelab_transcript::{EventKind, Transcript};
use fencelab_wire::ipmi::cipher_suite;

use crate::execution::client::ClientSettings;
use crate::execution::emulation;
use crate::model::account::Account;
use crate::model::case::{Action, Case};
use crate::model::job;

/// The least time of an answer. It keeps a reading and the command after it apart.
const SHORTEST_ANSWER: Duration = Duration::from_millis(1);
/// The delay of a plug whose device shows a state such as "PoweringOff". Without one, that state would never mislead.
const TIME_BETWEEN_STATES: Duration = Duration::from_secs(120);

/// The authentication types of IPMI 1.5 that clients choose: none, MD5 and the plain password (IPMI 2.0, table 13-4).
const AUTH_TYPES: [u8; 3] = [0, 2, 4];
/// The cipher suites to which a command may fall back after an error.
const USUAL_SUITES: [u8; 2] = [3, 17];

/// A recorded device, and the emulated one that stands for it.
#[derive(Debug)]
pub struct TestedDevice {
    /// The name of its transcript, without the extension.
    pub name: String,
    /// The emulated device.
    pub spec: Arc<DeviceSpec>,
    /// What the recorded command has written to it.
    pub writes: RecordedJob,
    /// Whether the command uses it only if another device fails.
    pub is_fallback: bool,
    /// For a fallback, the fault of the rack's first device that makes the command use it.
    pub(super) trigger: Option<Fault>,
    /// Whether its power commands come from the marks of the recording, and not from its requests.
    pub is_marked: bool,
    /// Whether a standard says which requests read, so that any other one must be a recorded write.
    pub is_standard: bool,
    /// Whether it is the copy of a built-in device, whose recording is only a healthy run on that device.
    pub is_copy: bool,
    /// Whether its answers have the recorded power, because the command switches no known plug on any device.
    pub(super) has_recorded_power: bool,
    /// The facts about the command for this device.
    pub(super) settings: Arc<ClientSettings>,
    /// The login that it accepts.
    pub(super) credentials: Credentials,
    pub(super) recording: Transcript,
    /// Each description that was asked for, with its delay and its [adapted](Self::adapt) copy.
    adapted: Mutex<Vec<(Duration, [Arc<DeviceSpec>; 2])>>,
}

impl TestedDevice {
    /// Creates the device, and asks it for the job of the recording.
    #[must_use]
    pub fn new(
        name: String,
        settings: Arc<ClientSettings>,
        recording: Transcript,
        spec: Arc<DeviceSpec>,
    ) -> Self {
        let mut credentials = settings.credentials.clone();
        if let Some(user) = &settings.recorded_user {
            credentials.user.clone_from(user);
        }
        let writes = RecordedJob::play(&spec, &recording);
        Self {
            name,
            spec,
            writes,
            is_fallback: false,
            trigger: None,
            is_marked: false,
            is_standard: false,
            is_copy: false,
            has_recorded_power: false,
            settings,
            credentials,
            recording,
            adapted: Mutex::default(),
        }
    }

    /// Returns a copy of a description with the recording laid over it, which switches at once. Slow plugs come from
    /// the faults of a case, so that the speed of the recorded device decides nothing.
    pub(super) fn adapt(&self, spec: &Arc<DeviceSpec>, faults: &[Fault]) -> Arc<DeviceSpec> {
        let delay = if job::slows_plugs(faults) { TIME_BETWEEN_STATES } else { Duration::ZERO };
        let mut adapted = lock(&self.adapted);
        if let Some((_, [_, copy])) =
            adapted.iter().find(|(own, [known, _])| *own == delay && Arc::ptr_eq(known, spec))
        {
            return Arc::clone(copy);
        }

        let options = JobOptions {
            login: self.settings.login.clone(),
            has_recorded_power: self.has_recorded_power,
            has_recorded_times: false,
            settings: Some(self.writes.settings.clone()),
        };
        let mut copy = spec.for_recorded_job(&self.recording, &options);
        if self.is_copy {
            copy.faces.retain(|face| self.spec.faces.iter().any(|own| own.protocol() == face.protocol()));
            allow_each_login(&mut copy, &self.recording);
        }
        let (delays, answers) = (&mut copy.plant.timing, &mut copy.plant.answers);
        (delays.off, delays.on, delays.soft_off) = (delay, delay, delay);
        for time in [&mut answers.login, &mut answers.status, &mut answers.command, &mut answers.other] {
            *time = SHORTEST_ANSWER.max(*time);
        }
        let copy = Arc::new(copy);
        adapted.push((delay, [Arc::clone(spec), Arc::clone(&copy)]));
        copy
    }

    pub(super) fn account(&self) -> Account {
        Account { user: self.credentials.user.clone(), password: self.credentials.password.clone() }
    }

    /// Returns the power that the recorded command has found.
    pub(super) fn recorded_power(&self) -> Option<Power> {
        RecordedJob::first_reading(&self.recording)
    }

    /// Creates the device. All its plugs begin with this power.
    pub(super) fn create(&self, power: Power, seed: u64, fault: Option<&Fault>) -> Device {
        let spec = self.adapt(&self.spec, &[]);
        let mut case = Case::healthy(&spec.id, "", Action::Call, "", power);
        // A second change of the plugs would show in the device's event log, which is empty in a case.
        case.also = spec.plant.plugs.iter().map(|(name, _)| name.clone()).collect();
        case.is_job = true;
        let mut device = emulation::create_device(&spec, &case, &self.account(), seed);
        device.set_faults(Vec::from_iter(fault.cloned()));
        device
    }
}

/// The ways to log in to a BMC are settings of its site, so a copy has all that a command may use.
fn allow_each_login(spec: &mut DeviceSpec, healthy: &Transcript) {
    let Some((index, face)) = spec.endpoint::<IpmiFace>() else { return };
    let mut face = Arc::unwrap_or_clone(face);
    (face.v15, face.v20) = (true, true);
    (face.auth_types, face.cipher_suites) = (AUTH_TYPES.into(), cipher_suites_for(healthy));
    spec.faces[index] = Arc::new(face);
}

/// ipmitool reads the list in each call, three suites at a time. So it has all suites only until a run has chosen some.
fn cipher_suites_for(healthy: &Transcript) -> Vec<u8> {
    let used = Vec::from_iter(healthy.events.iter().filter_map(|event| match &event.kind {
        EventKind::Open(details) => details.get("cipher")?.as_u64(),
        _ => None,
    }));
    let is_needed =
        |suite: &u8| used.is_empty() || USUAL_SUITES.contains(suite) || used.contains(&u64::from(*suite));
    cipher_suite::SUPPORTED.into_iter().filter(is_needed).collect()
}
