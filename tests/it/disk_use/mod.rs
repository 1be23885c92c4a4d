//! `docs/disk-use.md` lists everything that es_cluster and its modules write on a host, with the limits that they have.
//! The scripts that keep these limits run in `rotation` and in `local_host`.

mod limits;
mod page;
mod paths;
mod rotation;
