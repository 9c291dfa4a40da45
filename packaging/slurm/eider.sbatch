#!/bin/sh
#SBATCH --job-name=eider
#SBATCH --ntasks-per-node=1
#SBATCH --exclusive
# A cluster of all nodes of a Slurm job, for as long as a program runs on the first of them:
#   sbatch --nodes=8 eider.sbatch python3 report.py
# What it keeps lies on each node's own disk, below $TMPDIR or /tmp, and is removed at the end.
set -eu
[ $# -gt 0 ] || { echo "eider.sbatch: which program shall run? sbatch --nodes=8 eider.sbatch PROGRAM..." >&2; exit 2; }
umask 077
here=${TMPDIR:-/tmp}/eider-$SLURM_JOB_ID
export EIDER_DATA_DIR="$here/first"
workers=

finish() {
    code=$?
    trap - EXIT TERM
    # srun itself would kill them, and what they keep would stay.
    [ -z "$workers" ] || scancel --signal=TERM "$SLURM_JOB_ID.0" || kill "$workers" || true
    wait
    eider down --quiet || true
    rm -rf "$here"
    exit $code
}
trap finish EXIT
trap 'exit 143' TERM

# One on each node, which gets the token by its input.
# shellcheck disable=SC2016 # its own shell fills it in
worker='
    umask 077
    mkdir -p "$EIDER_DATA_DIR" && cat >"$EIDER_DATA_DIR/token"
    trap "kill \$!" TERM
    eider worker --join-file "$EIDER_DATA_DIR/token" --slurm &
    wait $! || wait $!
    rm -rf "$EIDER_DATA_DIR"'

alive() { eider node list -o csv | grep -c ',alive,' || true; }

eider cluster init --quiet --address "$(hostname)" --cores 1
eider node cordon --quiet worker-1 # the nodes have workers of their own
eider node add --uses 0 >"$here/token"
EIDER_DATA_DIR="$here/worker" srun sh -c "$worker" <"$here/token" &
workers=$!
until [ "$(alive)" = "$SLURM_JOB_NUM_NODES" ]; do
    kill -0 "$workers" || exit 1
    sleep 0.2
done
"$@"
