#!/bin/sh
# correct.sh RUNBOOK [FOLDER]: applies our corrections to a copy of RB, which is not in this repository.
# It writes two projects, as-written and corrected, each with its DR.md. Git ignores the default folder.
set -eu

here=$(CDPATH='' cd -- "$(dirname -- "$0")" && pwd)
[ -f "${1:-}" ] || { echo "usage: $0 RUNBOOK [FOLDER]" >&2; exit 64; }
out=${2:-${here%/*}/reports/trading-platform}

# The corrections name lines by their number, so they fit only one text.
if [ "$(cksum < "$1")" != '2397571556 21338' ]; then
  echo "$1 is not the unchanged RB 1.0 of 2025-11-14. Apply $here/runbook/corrections.sed by hand." >&2
  exit 64
fi

mkdir -p "$out/corrected/scripts/bin/checks"
cp -R "$here/runbook/as-written" "$here/runbook/corrected" "$out"
cat "$1" > "$out/as-written/DR.md"
sed -f "$here/runbook/corrections.sed" "$1" > "$out/corrected/DR.md"
cp "$here/runbook/open-backup.sh" "$here/../runbook/temporary-server.hcl" "$out/corrected/scripts"
cp "$here/../runbook/bin/temporary-server" "$out/corrected/scripts/bin"
cp "$here/../runbook/bin/checks/cluster.py" "$out/corrected/scripts/bin/checks"
# RB has these two scripts only as its first two blocks with a shebang.
n=0
for script in backup.sh verify-backup.sh; do
  n=$((n + 1))
  awk -v n=$n '/^#!/ { seen++ } seen == n { if (/^```/) exit; print }' "$out/corrected/DR.md" > "$out/corrected/scripts/$script"
  chmod +x "$out/corrected/scripts/$script"
done
echo "The corrected runbook is $out/corrected/DR.md"
