//! The items of `fencelab-transcript` that a README shows.

use std::path::Path;

use fencelab_transcript::joined::JoinedLine;
use fencelab_transcript::lint::{LintFinding, LintSeverity, Rules};
use fencelab_transcript::scan::{Secret, SecretLeak, SecretScan};
use fencelab_transcript::{
    ClientIdentity, DeviceIdentity, Error, FormatVersion, LinkInfo, Map, TranscriptEvent, TranscriptHeader,
};

promise!(functions {
    fn fencelab_transcript::lint::lint(&str, &str, &Rules) -> Vec<LintFinding>;
});

promise!(type fencelab_transcript::Transcript {
    pub ..;
    let header: TranscriptHeader;
    let events: Vec<TranscriptEvent>;
    fn parse(&str, &str) -> Result<It, Error>;
    fn load(&Path) -> Result<It, Error>;
    fn read(&str, &[u8]) -> Result<It, Error>;
    fn canonical(&It) -> String;
    fn lines(&It) => String;
    fn find_leaks(&It, &SecretScan) -> Vec<SecretLeak>;
    fn save(&It, &Path) -> Result<(), Error>;
    fn save_scanned(&It, &Path, &SecretScan) -> Result<(), Error>;
});

promise!(type fencelab_transcript::Writer<Vec<u8>> {
    fn new(Vec<u8>, &TranscriptHeader) -> Result<It, Error>;
    fn guarded(Vec<u8>, &TranscriptHeader, SecretScan) -> Result<It, Error>;
    fn write(&mut It, &TranscriptEvent) -> Result<(), Error>;
    fn add(&mut It, &TranscriptEvent) -> Result<(), Error>;
    fn get_mut(&mut It) -> &mut Vec<u8>;
    fn into_inner(It) -> Vec<u8>;
});

promise!(type fencelab_transcript::Header {
    pub ..;
    let version: FormatVersion;
    let device: DeviceIdentity;
    let link: LinkInfo;
    let speaker: Option<ClientIdentity>;
    let captured: Option<String>;
    let by: Option<String>;
    let licence: Option<String>;
    let provenance: Option<String>;
    let redacted: Vec<String>;
    let extra: Map;
    fn new(DeviceIdentity, LinkInfo) -> It;
});

promise!(type fencelab_transcript::lint::Rules {
    pub ..;
    let scan: SecretScan;
    let scratch: bool;
    fn default() -> It;
});

promise!(type fencelab_transcript::lint::Finding {
    pub ..;
    let file: String;
    let line: usize;
    let column: usize;
    let field: Option<String>;
    let what: String;
    let mend: String;
    let severity: LintSeverity;
});

promise!(type fencelab_transcript::scan::Scan {
    fn default() -> It;
    fn new() -> It;
    fn with(It, &str, &[u8]) -> It;
    fn is_empty(&It) -> bool;
    fn warnings(&It) => String;
    fn secrets(&It) -> &[Secret];
    fn mask(&It, &str) -> String;
    fn is_in(&It, &str) -> bool;
    fn header(&It, &TranscriptHeader) -> Vec<SecretLeak>;
    fn event(&It, &TranscriptEvent) -> Vec<SecretLeak>;
    fn with_login(It, &str, &[u8]) -> It;
    fn mask_known(&It, &str) -> String;
});

promise!(type fencelab_transcript::redact::Redactor {
    fn default() -> It;
    fn new(SecretScan) -> It;
    fn field(It, &str) -> It;
    fn add_secret(&mut It, &str, &[u8]);
    fn scan(&It) -> &SecretScan;
    fn extend(&mut It, &[Secret]);
    fn learn(&mut It, &TranscriptEvent);
    fn learn_line(&mut It, &JoinedLine);
    fn clean_all(&mut It, &mut Vec<TranscriptEvent>);
    fn clean(&It, &mut TranscriptEvent) -> bool;
    fn redact(&It, &mut TranscriptEvent) -> Vec<String>;
    fn blank(&mut TranscriptEvent);
});

promise!(type fencelab_transcript::turns::Prompts {
    fn default() -> It;
    fn new() -> It;
    fn with(It, &str) -> It;
    fn asks_for_secret(&It, &[u8]) -> bool;
});
