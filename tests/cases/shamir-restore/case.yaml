about: A team's restore of a cluster with key shares needs no substitution but its secrets.
runs:
  - command: run full-restore
    result: passed
    prints: ["Substitution: "]
