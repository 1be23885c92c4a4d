//! A kernel setting that hosts lack, on hosts with networks of their own: each network has its own value.

use crate::lab::Lab;
use crate::machines::{Machines, TWO_HOSTS};
use std::fs;

const NAME: &str = "net.core.somaxconn";
const PATH: &str = "/proc/sys/net/core/somaxconn";

/// The value of this machine itself, which never changes.
fn own() -> String {
    fs::read_to_string(PATH).expect("a kernel setting")
}

#[test]
fn an_allowed_kernel_setting_is_set_kept_and_taken_away() {
    let before = own();
    let lab = Lab::over_ssh("kernel", TWO_HOSTS, Machines::up(2, "ops", false));
    let module = lab.controller.join("modules/redis.kdl");
    let text = fs::read_to_string(&module).expect("the module");
    let wish = "at-least=511 wish=#true when=\"not loopback(host.address)\"";
    assert!(text.contains(wish), "{text}");
    fs::write(&module, text.replace(wish, "at-least=5000")).expect("the module");
    lab.esplan(&["lock"]).expect(0);
    let machines = lab.machines.as_ref().expect("machines");
    let is = |host: &str| machines.inside(host, &format!("cat {PATH}")).trim().to_owned();
    let files = |host: &str| {
        machines.inside(host, "cat /etc/sysctl.d/*es-cluster* /etc/sysctl.d/*es_cluster* 2>/dev/null || :")
    };
    assert_ne!(is("node1"), "5000");

    let refused = lab.esplan(&[]).expect(7).text();
    assert!(refused.contains(&format!("allow \"{NAME}\"")), "{refused}");
    lab.edit("supervisor \"supervisord\";", &format!("supervisor \"supervisord\"; allow \"{NAME}\";"));
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(2).text();
    println!("{plan}");
    assert!(plan.contains(&format!("set {NAME}=5000 on node[1-2]")), "{plan}");
    assert!(plan.contains(&is("node1")), "the observed value is read whole: {plan}");
    // The kernel settings of such a host can't be written yet.
    let failed = lab.esapply(&[]).expect(4).text();
    assert!(failed.contains("can't be set to 5000; help: in a container, set it on the machine itself"), "{failed}");
    assert!(failed.contains("or take it out of `allow`"), "{failed}");
    for host in ["node1", "node2"] {
        machines.inside(host, "mount -o remount,bind,rw /proc/sys");
    }
    lab.esapply(&[]).expect(0);
    for host in ["node1", "node2"] {
        assert_eq!(is(host), "5000");
        assert!(files(host).contains(&format!("{NAME}=5000")), "{}", files(host));
    }
    lab.esplan(&["--detailed-exitcode"]).expect(0);

    // The value is lowered by hand: the plan shows it, and a run sets it again without a restart.
    let pid = lab.pid("redis", "node1");
    machines.inside("node1", &format!("echo 100 > {PATH}"));
    let drift = lab.esplan(&["--detailed-exitcode"]).expect(2).text();
    assert!(drift.contains("5000") && drift.contains("node1"), "{drift}");
    lab.esapply(&[]).expect(0);
    assert_eq!((is("node1").as_str(), lab.pid("redis", "node1")), ("5000", pid));

    // Without `allow` the kept file goes away, and the current value stays until a boot.
    lab.edit(&format!(" allow \"{NAME}\";"), "");
    lab.esplan(&["--detailed-exitcode"]).expect(2);
    lab.esapply(&[]).expect(0);
    assert_eq!((is("node2").as_str(), files("node2").as_str()), ("5000", ""));
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    assert_eq!(own(), before, "this machine's own setting");
}
