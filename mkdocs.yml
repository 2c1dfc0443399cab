site_name: vault-drill
theme:
  name: material
  font: false
  features: [navigation.sections, content.code.copy]
use_directory_urls: false
hooks: [scripts/site-hooks.py]
extra_css: [site.css]
markdown_extensions: [pymdownx.superfences, { toc: { permalink: true } }]
validation: { omitted_files: warn }
not_in_nav: runbook/*
nav:
  - Overview: README.md
  - concepts.md
  - report.md
  - A sample report: sample/report.html
  - Tutorials: [tutorials/backup.md, tutorials/disaster.md, tutorials/nightly.md, tutorials/evidence.md, tutorials/scenario.md]
  - How-to guides:
      - Backups: [snapshots.md, scheduled-tests.md, rpo.md, locations.md, seals.md, keys.md]
      - Your runbook: [runbook.md, shell.md, names.md, side-effects.md, stubs.md]
      - Your system: [configuration.md, kubernetes.md, applications.md, alerts.md, size.md, load.md, noise.md]
      - incidents.md
      - watch.md
      - CI and audits: [ci.md, inconclusive.md, images.md, container.md, evidence.md]
      - More drills: [library.md, compose.md, bugs.md]
  - Reference:
      - cli.md
      - project-file.md
      - Scenarios and faults: reference.md
      - api.md
      - postconditions.md
      - differences.md
      - record.md
      - The built-in runbook: runbook/README.md
      - platforms.md
