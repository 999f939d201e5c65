//! Collects from all nodes of a cluster what a supporter needs. `stack/cluster/report/README.md` describes it.

mod archive;
mod collect;
mod files;
mod items;
mod mask;
mod node;
mod summary;
mod timeline;

use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context;
use clap::Parser;
use fencelab_base::terminal::harmless_lines;

/// Collect from all nodes of a cluster what a supporter needs, within a time limit and without secrets.
#[derive(Parser)]
#[command(name = "fencelab-report", version, propagate_version = true)]
enum ReportVerb {
    /// Write one archive for the whole cluster. Each node needs this program.
    #[command(after_help = "Example:\n  fencelab-report collect --from 2h report.tar.gz")]
    Collect(collect::CollectOptions),
    /// Summarize an archive of this program or of crm_report.
    Read {
        /// A tar file, which may be compressed with gzip, bzip2 or xz.
        archive: PathBuf,
        /// Print the logs and flight recorders of all nodes instead, merged by time.
        #[arg(long)]
        timeline: bool,
    },
    /// Write the archive of this node to standard output.
    #[command(hide = true)]
    Node(node::NodeOptions),
}

fn run(verb: ReportVerb) -> anyhow::Result<()> {
    let text = match verb {
        ReportVerb::Collect(options) => collect::run(&options)?,
        ReportVerb::Node(options) => return archive::write(std::io::stdout(), "", &node::collect(&options)),
        ReportVerb::Read { archive, timeline } => {
            let nodes =
                archive::open(&archive).with_context(|| format!("cannot read {}", archive.display()))?;
            let merged = timeline::merge(&nodes);
            if timeline { merged } else { summary::write(&nodes, &merged) }
        }
    };
    let _ = std::io::stdout().write_all(harmless_lines(&text.replace('\t', " ")).as_bytes());
    Ok(())
}

fn main() -> ExitCode {
    fencelab_host::exit_code("report", run(ReportVerb::parse()))
}
