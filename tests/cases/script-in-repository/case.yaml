about: A page in docs/ calls a script by its path from the project's folder.
runs:
  - command: run leader-crash --dry-run
    result: passed
  - title: the script is elsewhere
    edits: [[docs/start.md, tools/, bin/]]
    command: run leader-crash --dry-run
    result: refused
    prints: [there is no script ./bin/start.sh]
