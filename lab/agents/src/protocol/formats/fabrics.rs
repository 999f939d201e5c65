//! Imports the traffic between the nodes of a cluster from a packet capture.

use std::fs::File;
use std::path::Path;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::input;
use fencelab_common::terminal::{harmless, print_notice};
use fencelab_recorder::fabric::Counter;
use fencelab_recorder::import::fabric::{
    self, CaptureEvent, ClusterKey, EncryptedPackets, FabricOptions, FabricProtocol,
};
use fencelab_recorder::import::pcap::ImportError;
use fencelab_transcript::scan::SecretScan;

use super::ImportSourceArgs;
use super::capture::CaptureFile;
use super::imported::{EventSink, ImportedTranscript};
use crate::identity::author_name;
use crate::progress::{FileProgressBar, ProgressReader};

/// Reads the file that `--authkey` names. It may be a pipe.
pub(crate) fn read_key(path: &Path) -> Result<ClusterKey, VerbError> {
    File::open(path).and_then(ClusterKey::read).map_err(|error| input::unreadable(path, error))
}

/// Surveys the traffic of one kind of fabric.
pub(super) fn survey(
    args: &ImportSourceArgs,
    capture: &CaptureFile,
    fabric: FabricProtocol,
    key: Option<ClusterKey>,
) -> Result<ClusterCapture, ImportError> {
    let options = FabricOptions {
        // Corosync and RoCE have ports of their own, so `--port` applies only if `--link` names the fabric.
        port: if args.link.is_some() { args.port } else { None },
        device: Some(args.identity.device()),
        by: Some(author_name("import")),
        ..FabricOptions::new(fabric)
    };
    let found = ClusterCapture::survey(&capture.name, capture.read()?, &options, key)?;
    if args.is_printed {
        // The progress would be mixed with the transcript.
        found.progress_bar.hide();
    }
    Ok(found)
}

/// A capture in which the traffic of a cluster was found.
pub(crate) struct ClusterCapture {
    capture: fabric::Capture<ProgressReader>,
    fabric: FabricProtocol,
    has_key: bool,
    progress_bar: FileProgressBar,
}

impl ClusterCapture {
    pub(crate) fn survey(
        name: &str,
        file: ProgressReader,
        options: &FabricOptions,
        key: Option<ClusterKey>,
    ) -> Result<Self, ImportError> {
        let progress_bar = file.progress_bar();
        let has_key = key.is_some();
        let capture = fabric::Capture::with_key(name, file, options, key)?;
        // Other links are looked for before this one is written.
        progress_bar.clear();
        Ok(Self { capture, fabric: options.fabric, has_key, progress_bar })
    }

    pub(super) fn is_ipoib(&self) -> bool {
        self.capture.header.link.transport == "ipoib"
    }

    /// Warns of packets that stay encrypted. It is an error if a key was given, and opens none.
    pub(crate) fn check_key(&self) -> Result<(), VerbError> {
        let EncryptedPackets { opened, closed, truncated } = self.capture.encrypted();
        if closed == 0 {
            return Ok(());
        }

        let advice = match (self.has_key, truncated == closed) {
            (false, _) => "to read them, give the cluster's key with --authkey",
            (true, true) => "the packets are truncated; capture whole packets (-s 0)",
            (true, false) => "check that --authkey is the key that this cluster had at the time",
        };
        if self.has_key && opened == 0 {
            let words = format!("the key decrypts none of the {closed} encrypted packets: {advice}");
            return Err(VerbError::new(ExitKind::Input, words));
        }
        print_notice(format!("only the sizes and times of {closed} encrypted packets are kept: {advice}"));
        Ok(())
    }

    pub(crate) fn into_transcript(self) -> ImportedTranscript {
        ImportedTranscript {
            subject: self.fabric.spelling().to_owned(),
            header: self.capture.header.clone(),
            secrets: SecretScan::new(),
            events: Box::new(move |write| write_events(self.capture, &self.progress_bar, write)),
        }
    }
}

/// Hands each event to `write`, and prints the warnings and the statistics of the capture.
fn write_events(
    capture: fabric::Capture<ProgressReader>,
    progress_bar: &FileProgressBar,
    write: EventSink<'_>,
) -> Result<(), VerbError> {
    let mut counter = Counter::new(&capture.header);
    capture.for_each_event(|captured| {
        match captured {
            CaptureEvent::Event(event) => {
                if let Some(counter) = &mut counter {
                    counter.take(&event);
                }
                write(&event)?;
            }
            CaptureEvent::Warning(warning) => progress_bar.print_above(|| print_notice(warning)),
        }
        Ok::<_, VerbError>(())
    })?;
    let statistics = counter.map(|counter| counter.end().to_string()).unwrap_or_default();
    for line in statistics.lines() {
        eprintln!("fencelab: {}", harmless(line));
    }
    Ok(())
}
