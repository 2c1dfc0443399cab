about: The repair misspells a key. From then on, the k6 script throws between its two checks.
runs:
  - command: run ./throws.scenario.ts
    result: failed
    fails-with: [{ objective: k6-exceptions, reason: script-exception }]
    prints: ["Cannot read property 'trim' of undefined", '"has a password"']
  - name: corrected
    title: the script throws only during the outage
    edits: [[put-till-wrong.md, pasword, password]]
    command: run ./throws.scenario.ts
    result: passed
  - name: teardown
    title: the script checks its data only in teardown(), whose exception k6 drops when it is stopped
    edits:
      - [throws.js, "response.json().data.data.password.trim()", "'one'"]
      - [
          throws.js,
          "export function other() {",
          "export function teardown() {\n  http.get(url, params).json().data.data.password.trim()\n}\nexport function other() {",
        ]
    command: run ./throws.scenario.ts
    result: failed
    prints: [teardown() of the k6 script, "Cannot read property 'trim' of undefined"]
