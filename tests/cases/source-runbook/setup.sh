# The runbook is not part of this repository. DRILL_SOURCE_RUNBOOK names a copy of it.
set -e
cp "$DRILL_SOURCE_RUNBOOK" DR.md
echo "d93c6a356e595b3a8e9009a07790b949304eec45dd026007200e4f5dff640943  DR.md" | sha256sum -c
sed -f corrections.sed DR.md > corrected.md
