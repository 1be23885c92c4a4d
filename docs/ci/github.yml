# A merge request is planned from a snapshot; what is merged is planned on the hosts, and a person starts exactly that.
# Copy to .github/workflows/platform.yml. Both runners need esplan. Only `platform` has esapply, keys and secrets:
# restrict its runner group to this workflow on main.
name: platform

on:
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "0 5 * * *" # what was changed by hand since yesterday fails this run

permissions:
  contents: read
  pull-requests: write

concurrency: platform-${{ github.ref }}

jobs:
  review:
    if: ${{ github.event_name == 'pull_request' }}
    runs-on: [self-hosted, review]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/cache/restore@v4
        with:
          path: snapshot.json
          key: snapshot-newest
          restore-keys: snapshot-
      - name: validate
        run: esplan validate --format github
      - name: plan
        run: esplan --observed snapshot.json --format github --report plan.md
      - name: comment
        if: ${{ !cancelled() && hashFiles('plan.md') != '' }}
        env:
          GH_TOKEN: ${{ github.token }}
          NUMBER: ${{ github.event.number }}
        run: gh pr comment "$NUMBER" --edit-last --create-if-none --body-file plan.md

  plan:
    if: ${{ github.event_name != 'pull_request' }}
    runs-on: [self-hosted, platform]
    outputs:
      code: ${{ steps.plan.outputs.code }}
    steps:
      - uses: actions/checkout@v4
      - name: validate
        run: esplan validate --format github
      - name: plan
        id: plan
        run: |
          code=0
          esplan --detailed-exitcode --format github --out plan.json --report plan.md --report plan.xml --report plan.html || code=$?
          echo "code=$code" >> "$GITHUB_OUTPUT"
          exit "$code"
      - name: summary
        if: ${{ !cancelled() && hashFiles('plan.md') != '' }}
        run: cat plan.md >> "$GITHUB_STEP_SUMMARY"
      - name: keep
        if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v4
        with:
          name: plan
          path: |
            plan.json
            plan.md
            plan.xml
            plan.html

  apply:
    needs: plan
    # 2: there are changes or an instance is not ready, and nothing is refused.
    if: ${{ !cancelled() && github.ref == 'refs/heads/main' && github.event_name == 'push' && needs.plan.outputs.code == '2' }}
    runs-on: [self-hosted, platform]
    environment: production # with required reviewers, somebody has to say yes
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: plan
      - name: apply
        run: esapply plan.json --yes --format json --report run.xml > events.jsonl
      - name: verify
        run: esplan --detailed-exitcode
      - name: keep
        if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v4
        with:
          name: run
          path: |
            events.jsonl
            run.xml

  snapshot:
    needs: [plan, apply]
    if: ${{ !cancelled() && github.event_name != 'pull_request' }}
    runs-on: [self-hosted, platform]
    steps:
      - uses: actions/checkout@v4
      - name: observe
        run: esplan observe --out snapshot.json
      - uses: actions/cache/save@v4
        with:
          path: snapshot.json
          key: snapshot-${{ github.run_id }}-${{ github.run_attempt }}
