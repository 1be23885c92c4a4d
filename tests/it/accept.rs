//! `accept`: es_cluster leaves a change that was made on a host, for a reason and until a date.

use crate::bad::Texts;
use crate::scenarios::{converged, folder, nothing, platform_of};
use es_cluster::config;
use es_cluster::desired::Platform;
use es_cluster::diag::{Code, Sources};
use es_cluster::inventory::{Durations, Inventory, Observation};
use es_cluster::model::Digest;
use es_cluster::plan::{Plan, PlanInput, PlanOptions, plan};
use es_cluster::render::{self, Format, RolePlaces, ShownPlan, TextOptions};

const ACCEPT: &str = "accept \"coord\" \"coord.cfg\" on=\"node3\" until=\"2026-12-31\" reason=\"ticket 4711\"\n";

/// An observation in which the same file was edited by hand on two hosts.
fn edited(platform: &Platform) -> Inventory {
    let mut inventory = converged(platform);
    for (name, seen) in &mut inventory.hosts {
        let Observation::Seen(host) = seen else { continue };
        if ["node2", "node3"].contains(&name.as_str()) {
            let file = host.instances.get_mut("coord").and_then(|one| one.files.get_mut("coord.cfg")).expect("a file");
            file.sha256 = Digest::of(b"by hand");
        }
    }
    inventory
}

fn planned(platform: &Platform, inventory: &Inventory) -> (Plan, String) {
    let options = PlanOptions::default();
    let (plan, report) = plan(&PlanInput { platform, inventory, options: &options });
    let places = RolePlaces::default();
    let shown = ShownPlan { plan: &plan, report: &report, platform, durations: &Durations::default(), places: &places };
    let text = render::plan(Format::Text, &shown, &TextOptions::default());
    (plan, text)
}

/// An accepted change stays until its date and is shown with its reason; from the next day on it is an error.
#[test]
fn an_accepted_change_is_left_until_its_date_and_is_an_error_after_it() {
    let base = Texts::below(&folder().join("_base"));
    let cluster = String::from_utf8(base.0["cluster.kdl"].clone()).expect("text");
    let accepting = format!("{cluster}\n{ACCEPT}");
    let declared = platform_of(&base, &accepting);

    // `accept` names node3, so its file stays. node2 gets the declared file back.
    let (made, text) = planned(&declared, &edited(&declared));
    let touched: Vec<String> = made.steps.iter().map(|step| step.id.0.clone()).collect();
    let of = |instance: &str| touched.iter().any(|id| id.contains(instance));
    assert!(of("coord@node2") && !of("coord@node3"), "{touched:?}\n{text}");
    assert!(text.contains("accepted until 2026-12-31: ticket 4711"), "{text}");

    // `accept` does not cover a file that is absent: a new host gets the declared one.
    let (made, _) = planned(&declared, &nothing(&declared));
    let coord = made.steps.iter().any(|step| step.id.0.clone().contains("coord@node3"));
    assert!(coord, "the file is written where there is none");

    // It holds on the day itself. From the next day on it is an error with its place and its reason.
    let mut texts = base.clone();
    texts.0.insert("cluster.kdl".to_owned(), accepting.clone().into_bytes());
    let (loaded, _) = config::load(&texts, "cluster.kdl", "modules", &mut Sources::new());
    let loaded = loaded.expect("a valid file");
    assert!(config::expired(&loaded.cluster, "2026-12-31").is_empty());
    let late = config::expired(&loaded.cluster, "2027-01-01");
    let found: Vec<_> = late.iter().collect();
    let [diag] = found.as_slice() else { panic!("one mistake: {found:?}") };
    let span = diag.span.expect("a place");
    assert_eq!((diag.code, &accepting[span.start..span.start + span.len]), (Code::Expired, "\"2026-12-31\""));
    assert!(diag.help.as_ref().is_some_and(|help| help.contains("ticket 4711")), "{diag:?}");
}
