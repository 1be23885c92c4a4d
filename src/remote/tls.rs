//! Makes keys on a host, and puts their certificates beside them. No key is read here.

use super::Transport;
use super::calls::{Calls, SHORT, prefix_of};
use super::generation::Archive;
use super::machine::RemoteHost;
use crate::certificates::Certificate;
use crate::desired::{CertificateSubject, DesiredHost, Instance};
use crate::host::{FailureKind, HostError, SigningRequests, TlsWork};
use crate::pki::CertificateOrder;
use std::time::Duration;

/// Shell functions for the folder `tls/ROLE`.
const FUNCTIONS: &str = include_str!("tls.sh");

/// Writing a few small files, and a sync of a loaded disk.
const WITHIN: Duration = Duration::from_mins(5);

impl<T: Transport> RemoteHost<T> {
    /// Does one piece of work on the folder of an instance.
    pub(super) async fn tls_work(
        &self,
        host: &DesiredHost,
        instance: &Instance,
        work: &TlsWork,
    ) -> Result<(), HostError> {
        let action = format!("writing the certificates of {}", instance.id.role);
        let script = script(host, instance, work);
        let (calls, input) = script.map_err(|why| self.error(FailureKind::Stop, format!("{action}: {why}")))?;
        self.change_with(FUNCTIONS, &action, &host.prefix, &calls, input, WITHIN).await.map(|_| ())
    }

    /// The requests for the keys that were made last.
    pub(super) async fn read_requests(&self, instance: &Instance) -> Result<SigningRequests, HostError> {
        let calls = Calls::one("print_requests", [instance.id.role.as_str()]);
        let action = format!("reading the certificate requests of {}", instance.id.role);
        let printed = self.look(FUNCTIONS, &action, prefix_of(instance), &calls, SHORT).await?;
        let printed = String::from_utf8_lossy(&printed);
        let (own, client) = printed.split_once("\nclient\n").unwrap_or((&*printed, ""));
        Ok(SigningRequests { instance: own.to_owned(), client: client.to_owned() })
    }
}

/// The calls for some work, and their input.
fn script(host: &DesiredHost, instance: &Instance, work: &TlsWork) -> Result<(Calls, Vec<u8>), String> {
    let role = instance.id.role.as_str();
    let tls = instance.tls.as_ref().ok_or("its role has no `tls`")?;
    let (mut calls, mut files) = (Calls::default(), Archive::new());
    let needs_client = match work {
        TlsWork::MakeKeys { instance: own, client } => {
            calls.add("begin_next", [role]).add("make_key", [role, "", configuration(own).as_str()]);
            if let Some(client) = client {
                calls.add("make_key", [role, "client-", configuration(client).as_str()]);
            }
            return Ok((calls, Vec::new()));
        }
        TlsWork::Install { certificate } => {
            calls.add("record_replaced", [role]).add("trust", [role]);
            if *certificate {
                calls.add("install_next", [role, host.account(instance.run_as.as_ref()).as_str()]);
            }
            return Ok((calls, pem(&tls.trusted)));
        }
        TlsWork::Accept => return Ok((Calls::one("accept_tls", [role]), Vec::new())),
        TlsWork::StageSigned { chain, client } => {
            files.add("certificate.pem", 0o600, &pem(chain))?;
            if let Some(client) = client {
                files.add("client-certificate.pem", 0o600, &pem(client))?;
            }
            calls.add("receive", [role]);
            false
        }
        TlsWork::StageOwn { chain, key } => {
            files.add("certificate.pem", 0o600, &pem(chain))?;
            files.add("key.pem", 0o600, format!("{}\n", key.expose().trim_end()).as_bytes())?;
            calls.add("begin_next", [role]).add("receive", [role]);
            tls.client.is_some()
        }
        TlsWork::StageOfParameters { chain, key_file } => {
            files.add("certificate.pem", 0o600, &pem(chain))?;
            calls.add("begin_next", [role]).add("receive", [role]);
            calls.add("copy_key", [role, key_file.as_str(), host.account(instance.run_as.as_ref()).as_str()]);
            tls.client.is_some()
        }
    };
    if needs_client {
        calls.add("share_key", [role]);
    }
    calls.add("complete_next", [role]);
    Ok((calls, files.finish()?))
}

fn pem(certificates: &[Certificate]) -> Vec<u8> {
    certificates.iter().map(Certificate::pem).collect::<String>().into_bytes()
}

/// The configuration of `openssl req`. With one of its own, nothing of the host's gets into the request.
fn configuration(order: &CertificateOrder) -> String {
    let CertificateSubject { organisation, unit, common_name } = &order.subject;
    let names =
        if order.names.is_empty() { String::new() } else { format!("subjectAltName={}\n", order.alternative_names()) };
    format!(
        "[req]\nprompt=no\nstring_mask=utf8only\ndistinguished_name=subject\nreq_extensions=extensions\n\
         [subject]\nO={organisation}\nOU={unit}\nCN={common_name}\n\
         [extensions]\nextendedKeyUsage={}\n{names}",
        order.uses()
    )
}
