about: A scenario with an invalid limit is an error of its own, and an override leaves an incident's limit.
runs:
  - name: planned
    command: run shop.scenario.ts --dry-run
    result: refused
    prints:
      [limit 1 min, "ERROR shop:invalid", 'shop.scenario.ts:11: "soon" is not a positive duration']
  - name: others-run
    command: run shop.scenario.ts:invalid standby-loss --quick
    result: refused
    prints: ['shop.scenario.ts:11: "soon" is not a positive duration', PASSED standby-loss]
