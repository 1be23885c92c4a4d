# A merge request is planned from a snapshot; what is merged is planned on the hosts, and a person starts exactly that.
# Copy to .gitlab-ci.yml. Both runners need esplan. Only `platform` has esapply, keys and secrets: make it a protected runner.
stages: [plan, apply, snapshot]

default:
  tags: [platform]

review:
  stage: plan
  tags: [review]
  script:
    # TOKEN is a masked variable: a project access token with the role Reporter, to read artifacts and write comments.
    - GITLAB_TOKEN=$TOKEN glab job artifact "$CI_DEFAULT_BRANCH" snapshot
    - esplan validate
    - esplan --observed snapshot.json --report plan.md
  after_script:
    - test ! -f plan.md || GITLAB_TOKEN=$TOKEN glab mr note "$CI_MERGE_REQUEST_IID" --unique --message "$(cat plan.md)"
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"

plan:
  stage: plan
  script:
    - esplan validate
    - esplan --detailed-exitcode --out plan.json --report plan.md --report plan.xml --report plan.html
  # 2: there are changes or an instance is not ready, and nothing is refused. The job is orange, and the apply can be started.
  allow_failure:
    exit_codes: [2]
  artifacts:
    when: always
    paths: [plan.json, plan.md, plan.xml, plan.html]
    reports:
      junit: plan.xml
    expire_in: 1 week
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH

apply:
  stage: apply
  needs: [plan]
  script:
    - esapply plan.json --yes --format json --report run.xml > events.jsonl
    - esplan --detailed-exitcode
  artifacts:
    when: always
    paths: [events.jsonl, run.xml]
    reports:
      junit: run.xml
  resource_group: platform
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $CI_PIPELINE_SOURCE != "schedule"
      when: manual

snapshot:
  stage: snapshot
  script:
    - esplan observe --out snapshot.json
  artifacts:
    paths: [snapshot.json]
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
