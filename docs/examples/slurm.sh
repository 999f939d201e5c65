#!/bin/sh
#SBATCH --job-name=fencelab
#SBATCH --array=1-2
#SBATCH --time=00:30:00
#
# Searches for faults of a fence agent in two tasks of a job array. Submit it, and the merge after it:
#
#   job=$(sbatch --parsable slurm.sh)
#   sbatch --dependency="afterany:$job" --wrap 'fencelab merge part-*.json --json hunt.json --html hunt.html'
set -eu

# Findings (exit code 1) are judged by the merged report. Anything else, such as an agent that does not start, fails here.
fencelab hunt ./fence_mine --device apc/rpdu-cli --device my/pdu --budget 5m \
	--shard auto --json "part-$SLURM_ARRAY_TASK_ID.json" || [ $? -eq 1 ]
