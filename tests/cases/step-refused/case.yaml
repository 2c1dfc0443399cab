about: Vault refuses a request of a step, before any fault.
runs:
  - command: run cards.scenario.ts --quick
    result: failed
    prints:
      - 'cards.scenario.ts:8: the step "payments has encrypted a card" has failed'
      - Vault refused a request
      - illegal base64 data
      - "> 8 |"
