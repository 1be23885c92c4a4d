//! Tests on real software: ZooKeeper, Kafka, Elasticsearch and supervisord on sandbox hosts of this machine.
//!
//! `./test ci` runs the most important ones, `./test accept` all. A test that can't get its software fails.
#![allow(
    unreachable_pub,
    clippy::expect_used,
    clippy::unwrap_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a test fails by panicking, and prints what it measures"
)]

mod adopt;
mod adopted;
mod advertised;
mod alerting;
mod alerts;
mod arm;
mod artifact;
mod backup;
mod beats;
mod by_hand;
mod canary;
mod capacity;
mod certificates;
mod checks;
mod clients;
mod complete_search;
mod controllers;
mod curator;
mod descriptions;
mod destroy;
mod disks;
mod effects;
mod elasticsearch;
mod ensemble;
mod etcd;
mod faults;
mod file_platform;
mod first_page;
mod flow;
mod flow_sources;
mod flow_support;
mod flow_upgrade;
mod groups;
mod heartbeats;
mod held;
mod hostile;
mod import;
mod indexing;
mod ingest_build;
mod installs;
mod journals;
mod judged;
mod kernel;
mod kraft;
mod lab;
mod lab_hosts;
mod large_rollout;
mod leaving;
mod lines;
mod listeners;
mod load;
mod log_files;
mod look;
mod lost;
mod machines;
mod maintenance;
mod masters;
mod memcached;
mod metrics;
mod moves;
mod one_edit;
mod opensearch;
mod overrides;
mod own_certificates;
mod own_users;
mod packages;
mod page;
mod parsing;
mod pauses;
mod pids;
mod pipeline;
mod platform;
mod positions;
mod questions;
mod random_files;
mod read_back;
mod real_hosts;
mod recover;
mod reference;
mod reindex;
mod released_plans;
mod releases;
mod renewal;
mod repository;
mod restarts;
mod retention;
mod road;
mod running;
mod saved;
mod scheduler;
mod sdc;
mod search;
mod search_accounts;
mod search_bundle;
mod search_clients;
mod search_refusals;
mod search_security;
mod search_tls;
mod search_untidy;
mod second_day;
mod secrets;
mod secure_init;
mod secure_kafka;
mod secured;
mod secured_clients;
mod secured_search;
mod shared;
mod slow;
mod slow_index;
mod ssh;
mod story;
mod systemd;
mod tiers;
mod tools;
mod trust;
mod try_source;
mod units;
mod upgrade;
mod users;
mod valkey;
mod versions;
mod waves;
mod web;
mod webhook;
mod zones;
