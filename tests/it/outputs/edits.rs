//! Edits of the cluster's file, as the plan names them.

use super::log_platform::outline;
use es_cluster::diff::edits;
use es_cluster::model::Outline;
use std::collections::BTreeMap;

fn between(before: &str, after: &str) -> Vec<String> {
    let found = edits(&outline(before), &outline(after)).nodes.into_iter();
    let or_dash = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
    found
        .map(|edit| format!("{}/{}|{}|{}", edit.place.join("/"), edit.name, or_dash(edit.before), or_dash(edit.after)))
        .collect()
}

#[test]
fn order_comments_and_quotes_are_no_edit() {
    assert_eq!(between("roles { a on=x b=1; c; }", "// new\nroles { c; a b=1 on=\"x\"\n/- d\n}"), [""; 0]);
}

#[test]
fn values_properties_and_nodes_are_named_with_their_place() {
    let before = r#"roles { db on="n1" old=1 { heap "1g"; account "a" admin=#true; account "b"; }; web; }"#;
    let after = r#"roles { db on="n2" { heap "2g"; account "c" { x 1; }; account "a" admin=#false; }; }"#;
    assert_eq!(
        between(before, after),
        [
            r#"roles/db/on|="n1"|="n2""#,
            "roles/db/old|=1|-",
            r#"roles/db/heap| "1g"| "2g""#,
            r#"roles/db/account|-| "c" { x 1 }"#,
            r#"roles/db/account "a"/admin|=#true|=#false"#,
            r#"roles/db/account| "b"|-"#,
            "roles/web||-",
        ]
    );
}

#[test]
fn includes_are_read_and_other_files_are_compared_by_content() {
    let read = |files: &[(&str, &str)]| {
        let files: BTreeMap<_, _> =
            files.iter().map(|(path, text)| ((*path).to_owned(), text.as_bytes().to_vec())).collect();
        Outline::read(&files, "cluster.kdl")
    };
    let before = read(&[("cluster.kdl", "hosts { a; b; }"), ("cluster.lock", "1"), ("ca.pem", "1")]).expect("KDL");
    let split = ("cluster.kdl", "hosts { a; }\ninclude \"more.kdl\"");
    let after = read(&[split, ("more.kdl", "hosts { b; c; }"), ("cluster.lock", "2"), ("ca.pem", "1")]).expect("KDL");
    let found = edits(&before, &after);
    assert_eq!(
        (found.nodes.len(), found.nodes[0].name.as_str(), found.files),
        (1, "c", vec!["cluster.lock".to_owned()])
    );
    assert_eq!(read(&[split]), None, "without an include, its nodes would look new");
}

#[test]
fn other_files_are_named_as_the_clusters_file_names_them() {
    let paths = ["sites/prod/cluster.kdl", "sites/prod/ca.pem", "sites/ca.pem", "ca.pem", "sites/prod2/ca.pem"];
    let outline = Outline::read(&paths.map(|path| (path.to_owned(), Vec::new())).into(), paths[0]).expect("KDL");
    assert_eq!(
        outline.other_files.keys().collect::<Vec<_>>(),
        ["../../ca.pem", "../ca.pem", "../prod2/ca.pem", "ca.pem"]
    );
}
