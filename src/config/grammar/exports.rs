//! `exports` and `uses` of a module.

use super::super::values::FromKdl;
use super::probe::{EXPR, TEMPLATE};
use super::{Field, Spec};
use crate::model::{ModuleName, Name};

/// What clients need.
pub(super) static EXPORTS: Spec = Spec::word(
    "exports",
    "What clients need to know of an instance. What is left out follows from the first port and `connection`.",
)
.props(&[&[Field::or("each", EXPR, "one endpoint", "A list with one `row` for each endpoint, the best one first.")]])
.block(&[
    &Spec::word("listener", "The name of the endpoint.").args(&[Field::need(
        "NAME",
        TEMPLATE,
        "Without the node: `default`.",
    )]),
    &Spec::word("address", "The address to connect to.").args(&[Field::need(
        "ADDRESS",
        TEMPLATE,
        "Without the node: the host's.",
    )]),
    &Spec::word("port", "The port for clients.").args(&[Field::need(
        "EXPR",
        EXPR,
        "Without the node: the first port.",
    )]),
    &Spec::word("scheme", "The scheme of its URL.")
        .args(&[Field::need(
            "SCHEME",
            String::WHAT,
            "Without the node: `http` if `ready` has such a probe, else `tcp`.",
        )])
        .props(&[&[Field::or("tls", String::WHAT, "`https` for `http`, else the same", "The scheme with TLS.")]]),
    &Spec::word("tls", "Whether it has TLS.").args(&[Field::need("EXPR", EXPR, "A condition.")]),
    &Spec::word("ca", "The CAs that clients trust.").args(&[Field::need("PEM", TEMPLATE, "Their certificates.")]),
    &Spec::word("server-name", "The name in its certificate.").args(&[Field::need(
        "NAME",
        TEMPLATE,
        "Without any: its address.",
    )]),
    &Spec::word("login", "How clients log in.").args(&[Field::need(
        "KIND",
        TEMPLATE,
        "`none`, `password`, `token` or `certificate`.",
    )]),
    &Spec::word("client-certificate", "Whether clients need a certificate.").args(&[Field::need(
        "EXPR",
        EXPR,
        "Without the node they need none.",
    )]),
    &Spec::word("product", "The name of the software.").args(&[Field::need(
        "NAME",
        TEMPLATE,
        "Without the node: the module's name.",
    )]),
    &Spec::word("metrics", "Where its metrics are.").args(&[Field::need(
        "PATH",
        TEMPLATE,
        "A path below its URL, or a whole URL.",
    )]),
    &Spec::word("preferred", "Whether clients should send their requests to this instance.").args(&[Field::need(
        "EXPR",
        EXPR,
        "Without the node all are.",
    )]),
]);

/// A service that the module is a client of.
pub(super) static USES: Spec =
    Spec::word("uses", "A service that the module is a client of, ours or external. It starts first.")
        .args(&[
            Field::need("NAME", Name::WHAT, "The name of its exports in templates."),
            Field::several("MODULE", ModuleName::WHAT, "A module that can provide it; the first declared one does."),
        ])
        .props(&[&[
            Field::or(
                "optional",
                bool::WHAT,
                "#false",
                "Without such a service the name is `none`, and the role is not refused.",
            ),
            Field::or("prefer", EXPR, "the first one", "Which `listener` to take, if the service has several."),
            Field::or(
                "account",
                Name::WHAT,
                "none",
                "A name for the `user` and `password` that es_cluster has for the service.",
            ),
        ]])
        .many();
