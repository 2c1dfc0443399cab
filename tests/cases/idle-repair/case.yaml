about: The page unlocks the wrong role, and the lockout expires by itself. The control shows that.
runs:
  - command: run ./lockout.scenario.ts
    result: inconclusive
    prints: [ends by itself]
  - name: corrected
    edits:
      - &right-role [unlock.md, unlock/till, unlock/shop]
    command: run ./lockout.scenario.ts
    alone: true
    result: passed
    prints: ["without the repair, the probe had not recovered"]
  - name: not-repeatable
    title: the first step creates the role only once
    edits:
      - *right-role
      - [
          lockout.scenario.ts,
          "async ({ vault }) => {",
          "async ({ vault }) => {\n      if (shop.secret_id) return",
        ]
    command: run ./lockout.scenario.ts
    alone: true # a busy host would cause a second attempt
    result: inconclusive
    prints: [could not repeat the scenario on a new cluster]
