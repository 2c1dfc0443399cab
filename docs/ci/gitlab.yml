# Commit a copy of vault-drill as the folder vault-drill/ (GitLab includes no file of a submodule), and
# write into .gitlab-ci.yml:  include: vault-drill/docs/ci/gitlab.yml
#
# It needs a shell runner, a privileged one, or one that mounts /var/run/docker.sock and has the program
# docker. The service docker:dind is another host, whose servers cannot be reached.
.setups: &setups
  # Your Vault does not run in Kubernetes? Delete that target.
  TARGET: [docker, kubernetes]
  # auto and '' are server.product and server.version. Name the release of your next upgrade.
  PRODUCT: [auto]
  VERSION: ['', previous]

drill:
  stage: test
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
  timeout: 90 minutes
  parallel:
    matrix:
      - <<: *setups
        SHARD: [1/2, 2/2]
  allow_failure: true # the job below has the result of all shards
  cache:
    key: { files: [vault-drill/compose/versions.env], prefix: $CI_JOB_NAME_SLUG }
    paths: [images.tar]
    when: always
  script:
    - ./vault-drill/drill images list # installs Docker where it is missing
    - '[ ! -e images.tar ] || docker load -i images.tar || rm images.tar'
    - |
      ./vault-drill/drill run --suite nightly --on $TARGET --product $PRODUCT ${VERSION:+--vault-version $VERSION} --shard $SHARD --out parts/$TARGET-$PRODUCT-$VERSION/${SHARD%/*} || status=$?
      # 0, 1 and 2 are verdicts. After any other status, images may be missing.
      [ -e images.tar ] || [ ${status:-0} -gt 2 ] || docker save -o images.tar $(./vault-drill/drill images list --names) || rm -f images.tar
      exit ${status:-0}
  artifacts:
    when: always
    paths: [parts/*/*/*-nightly*]

# One report for each target, product and version.
report:
  stage: deploy
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
      when: always
  parallel:
    matrix:
      - *setups
  # What the last 30 nights have shown, without their records.
  cache:
    key: results-$CI_JOB_NAME_SLUG
    paths: [reports/*/run.json, reports/*/*/verdict.json]
    when: always
  script:
    - rm -rf reports/night-$CI_PIPELINE_ID # of an earlier attempt
    # It fails unless all shards of the suite after --expect ran.
    # For a message to Slack, add --notify, and the address of your webhook as the variable DRILL_NOTIFY.
    - ./vault-drill/drill report parts/$TARGET-$PRODUCT-$VERSION/*/* --out reports/night-$CI_PIPELINE_ID --expect nightly$([ $TARGET = docker ] || echo -$TARGET)
  after_script:
    - ls -d reports/* | head -n -30 | xargs -r rm -r
    - head -n 7 reports/night-$CI_PIPELINE_ID/report.md
  artifacts:
    when: always
    paths: [reports/night-$CI_PIPELINE_ID]
    expire_in: 30 days
    reports:
      junit: reports/night-$CI_PIPELINE_ID/junit.xml
