about: A page in the built-in format calls a script beside it, which uploads to a missing bucket.
runs:
  - command: run standby-loss
    result: failed
    prints: [NoSuchBucket]
    fails-with: [{ check: postcondition:no-write-refused }]
