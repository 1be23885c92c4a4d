//! All tests that need no real service, in one binary.
#![allow(
    unreachable_pub,
    clippy::expect_used,
    clippy::unwrap_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::print_stderr,
    clippy::disallowed_methods,
    reason = "a test fails by panicking"
)]

mod accept;
mod accept_groups;
mod adopt;
mod adopt_packages;
mod adopt_processes;
mod answers;
mod apply;
mod arm_archives;
mod artifact;
mod authoring;
mod backups;
mod bad;
mod by_version;
mod certificates;
mod claims;
mod cli;
mod declarations;
mod deletions;
mod descriptions;
mod destroy;
mod disk_use;
mod disks;
mod docs;
mod doubt;
mod downloads;
mod drains;
mod earlier_settings;
mod effects;
mod elasticsearch;
mod explain;
mod external;
mod failed_rules;
mod faults;
mod formats;
mod gate;
mod gates;
mod golden;
mod graph;
mod heartbeats;
mod held;
mod history;
mod hostile;
mod ids;
mod import;
mod import_circles;
mod installs;
mod kafka_format;
mod large_clusters;
mod large_rollouts;
mod layout;
mod leaving;
mod local_host;
mod locked;
mod logs_and_tools;
mod lying_host;
mod maintenance;
mod majority;
mod manual;
mod membership;
mod metrics;
mod mirror;
mod mirror_commands;
mod module_apis;
mod module_cases;
mod module_guide;
mod module_mistakes;
mod module_names;
mod module_secrets;
mod module_updates;
mod modules;
#[cfg(feature = "mutants")]
mod mutants;
mod needs;
mod network;
mod objections;
mod old_units;
mod open_ports;
mod outputs;
mod own_certificates;
mod pinned_modules;
mod platform;
mod processors;
mod progress;
mod props;
mod provide;
mod random;
mod reference;
mod refusals;
mod regressions;
mod released_features;
mod released_modules;
mod restarts;
mod rollback;
mod rotation;
mod saved;
mod scale;
mod scenarios;
mod scheduler;
mod schemas;
mod sealed_secrets;
mod search_clients;
mod secret_files;
mod secure_init;
mod set_up;
mod silences;
mod slow;
mod software;
mod ssh_host;
mod stand_ins;
mod starts;
mod taken_over;
mod tidy;
mod unhealthy;
mod usage;
mod vendor_sites;
mod waves;
mod zones;
