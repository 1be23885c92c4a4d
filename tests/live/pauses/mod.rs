//! A secured log platform whose hosts pause for seconds: plans do not guess, and a rollout stays safe.

mod hosts;

use crate::flow_support::{LineCount, LineWriter, await_lines, provide_collector};
use crate::ingest_build::provide_ingest_build;
use crate::lab::{Lab, until};
use crate::machines::Machines;
use crate::running::watch_closed_port;
use crate::secured_search::{PATIENCE, SMALL, SearchClient, administrator, put};
use es_cluster::plan::{Plan, Refusal, Step, StepKind};
use hosts::{HOSTS, Pause, PauseSchedule, PausedPart, machines};
use std::fs;
use std::time::Duration;

/// How long one request of a probe may take.
const PROBE_LIMIT: Duration = Duration::from_secs(5);

/// The longest pauses outlast all three tries of a probe, and the time for a new connection to a host.
const UNDER_PLANS: [PauseSchedule; 2] = [
    PauseSchedule { part: PausedPart::WholeHost, pause_seconds: 4..21, gap_seconds: 2..8 },
    PauseSchedule { part: PausedPart::Voters, pause_seconds: 4..21, gap_seconds: 1..4 },
];

/// After 9 seconds Kafka would drop a broker, and a canary would be right to fail.
const UNDER_ROLLOUT: PauseSchedule =
    PauseSchedule { part: PausedPart::WholeHost, pause_seconds: 4..8, gap_seconds: 10..40 };

/// Kafka's controllers and OpenSearch's managers vote through these ports.
const VOTER_PORTS: [u16; 2] = [9093, 9300];

const NEW_PASSWORD: &str = "the-second-password-of-the-platform";

/// What `esplan init` writes, with small heaps.
fn declared() -> Lab {
    let lab = Lab::over_ssh("pauses", "cluster \"{cluster}\" {}", Machines::up(3, "root", false));
    provide_ingest_build(&lab, "2.19.4");
    provide_collector(&lab);
    let addresses = [1, 2, 3].map(|number| lab.address(number)).join(",");
    lab.init(&["init", "--secure", "--hosts", &addresses, "--with", "logs"]);
    lab.edit("cluster \"controller\" {", &format!("cluster \"{}\" {{\n {}", lab.cluster, machines(&lab).ssh_node()));
    lab.edit("hosts {", "rollout { canary 1 soak=\"5s\"; }\nhosts {");
    lab.edit("broker-password", "heap \"256m\"; offsets-partitions 3; broker-password");
    lab.edit("password \"opensearch-es-cluster\"", &format!("password \"opensearch-es-cluster\"; {SMALL}"));
    lab.edit("logs \"platform\"", r#"logs "app" files="/opt/apps/app.log""#);
    lab.edit("indexer on=\"node1 node2 node3\"", "pulse on=\"node1\" { burst 2; }\n indexer on=\"node1 node2\"");
    lab
}

/// Restarts all voters, and the clients whose passwords follow from that of es_cluster.
fn declare_change(lab: &Lab) {
    let secret = "secrets/opensearch-es-cluster";
    fs::copy(lab.controller.join(secret), lab.controller.join("secrets/old")).expect("the password");
    put(lab, secret, NEW_PASSWORD);
    let source = format!("\"{secret}\" from=\"file\"");
    lab.edit(&source, &format!("{source} {{ previous \"secrets/old\" from=\"file\"; }}"));
    lab.edit("heap \"320m\"", "heap \"352m\"");
    lab.edit("heap \"256m\"", "heap \"272m\"");
}

/// One run of `esplan`.
struct PlanRun {
    code: i32,
    plan: Plan,
}

impl PlanRun {
    /// After a failure, the controller's folder has the plan as `NAME.json`.
    fn of(lab: &Lab, name: &str) -> Self {
        let ran = lab.esplan(&["--format", "json"]);
        put(lab, &format!("{name}.json"), &ran.stdout);
        let plan = Plan::from_json(&ran.stdout).unwrap_or_else(|bad| panic!("{bad}: {}", ran.text()));
        for refusal in &plan.refusals {
            println!("{name} is refused: {} ({})", refusal.message, refusal.name);
        }
        Self { code: ran.code, plan }
    }

    fn is_refused_as_unknown(&self) -> bool {
        let rules: Vec<&str> = self.plan.refusals.iter().map(|refusal| refusal.name.as_str()).collect();
        let is_doubt = |rule: &&str| match *rule {
            Refusal::UNASKED | Refusal::SETTING_UNREAD | Refusal::UNOBSERVED => true,
            // These do not count on the instances of a host that was not observed.
            Refusal::MAX_UNAVAILABLE | Refusal::QUORUM => rules.contains(&Refusal::UNOBSERVED),
            _ => false,
        };
        self.code == 7 && rules.iter().all(is_doubt)
    }

    /// How it differs from the quiet plan, unless it is refused for what is unknown.
    fn deviation_from(&self, quiet: &Plan) -> Option<String> {
        let plan = &self.plan;
        let is_same = plan.steps == quiet.steps && plan.members == quiet.members && plan.heartbeats == quiet.heartbeats;
        if (self.code == 0 && is_same) || self.is_refused_as_unknown() {
            return None;
        }
        let (added, lost) = (steps_only_in(plan, quiet), steps_only_in(quiet, plan));
        Some(format!("exit code {}, {:?}, with {added:?} in place of {lost:?}", self.code, plan.refusals))
    }
}

fn steps_only_in<'a>(plan: &'a Plan, other: &Plan) -> Vec<&'a str> {
    plan.steps.iter().filter(|step| !other.steps.contains(step)).map(|step| step.id.0.as_str()).collect()
}

fn is_long_delay(pause: &Pause) -> bool {
    pause.delayed_a_request && pause.lasted > PROBE_LIMIT
}

fn quiet_plan(lab: &Lab) -> Plan {
    let PlanRun { code, plan } = PlanRun::of(lab, "quiet");
    let sets_password =
        |step: &Step| matches!(&step.kind, StepKind::Repair { setting, .. } if setting.as_str() == "accounts");
    assert!(code == 0 && plan.steps.iter().any(sets_password), "{:#?}", plan.steps);
    plan
}

/// Makes five plans under each schedule, and returns what is wrong with them.
fn plan_under_pauses(lab: &Lab) -> Vec<String> {
    let quiet = quiet_plan(lab);
    let (mut faults, mut is_any_accepted) = (Vec::new(), false);
    for schedule in UNDER_PLANS {
        let names = [1, 2, 3, 4, 5].map(|number| format!("{:?}-{number}", schedule.part));
        let (runs, pauses) = schedule.during(lab, || names.each_ref().map(|name| PlanRun::of(lab, name)));
        for (name, run) in names.iter().zip(&runs) {
            faults.extend(run.deviation_from(&quiet).map(|deviation| format!("{name}: {deviation}")));
            is_any_accepted |= run.code == 0;
        }
        if !pauses.iter().any(is_long_delay) {
            faults.push(format!("no long pause has delayed any of {names:?}"));
        }
    }
    if !is_any_accepted {
        faults.push("all plans were refused, so no steps were compared".to_owned());
    }
    faults
}

fn roll_out_under_pauses(lab: &Lab) {
    let watchers = VOTER_PORTS.map(|port| (port, watch_closed_port(lab, &HOSTS, port)));
    let (ran, pauses) = UNDER_ROLLOUT.during(lab, || lab.esapply(&[]));
    let report = ran.expect(0).text();
    println!("{report}");
    for (port, watcher) in watchers {
        assert_eq!(Vec::from_iter(watcher.end()), HOSTS.map(|host| [host]), "voters down together, by port {port}");
    }
    assert!(report.contains(" sent, 0 missing"));
    assert!(pauses.iter().any(is_long_delay), "no long pause has delayed the rollout");
}

#[test]
#[ignore = "six Java services, eleven plans and a rollout"]
fn plans_do_not_guess_and_a_rollout_loses_no_line_and_no_quorum() {
    let lab = &declared();
    let writers = HOSTS.map(|host| LineWriter::start(lab, host, 5));
    lab.esapply(&[]).expect(0);
    declare_change(lab);

    // These fail the test at its end, so that one run judges the rollout, too.
    let faults_of_plans = plan_under_pauses(lab);
    println!("faults of plans: {faults_of_plans:#?}");
    until("a healthy platform after the pauses", PATIENCE, || lab.esplan(&["status"]).code == 0);
    roll_out_under_pauses(lab);

    let written = writers.map(LineWriter::finish);
    assert_eq!(await_lines(&administrator(lab), &written, PATIENCE), LineCount::default());
    println!("{written:?}: 0 missing, 0 twice");
    assert_eq!(SearchClient::new(lab, 1, Some(&format!("es_cluster:{NEW_PASSWORD}"))).status("GET", "/"), 200);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    assert!(faults_of_plans.is_empty(), "{faults_of_plans:#?}");
}
