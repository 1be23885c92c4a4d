//! Folds messages that differ only in the name of a host into one.

use super::change_groups::with_word_replaced;
use super::fold;
use crate::model::HostName;
use indexmap::IndexMap;
use std::collections::BTreeSet;
use std::hash::Hash;

/// Stands for the name of a host. No printable text has it.
const HOST: &str = "\0";

/// The words of a text that could be names of hosts.
pub(super) fn names_in(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_' && c != '-').filter(|word| !word.is_empty())
}

/// Each message once, in the order of its first appearance. Those with the same key that each name one of `hosts` become
/// one message with the list of these hosts. A command in backticks stays one that can be pasted.
pub(super) fn by_host<K: Hash + Eq>(
    messages: impl IntoIterator<Item = (K, String)>,
    hosts: &BTreeSet<&HostName>,
) -> Vec<(K, String)> {
    let known = |word: &str| hosts.get(&HostName::new(word).ok()?).copied();
    let mut groups: IndexMap<(K, String), Vec<&HostName>> = IndexMap::new();
    for (key, message) in messages {
        let named: BTreeSet<&HostName> = names_in(&message).filter_map(known).collect();
        let is_in_command = message.split('`').skip(1).step_by(2).flat_map(names_in).any(|word| known(word).is_some());
        let host = named.first().copied().filter(|_| named.len() == 1 && !is_in_command);
        let pattern = host.map_or_else(|| message.clone(), |host| with_word_replaced(&message, host.as_str(), HOST));
        groups.entry((key, pattern)).or_default().extend(host);
    }
    groups.into_iter().map(|((key, pattern), hosts)| (key, pattern.replace(HOST, &fold::hosts(hosts)))).collect()
}

#[cfg(test)]
mod tests {
    use super::{HostName, by_host};

    #[test]
    fn only_messages_about_one_host_each_and_without_a_command_for_it_are_folded() {
        let names = ["node1", "node2"].map(|name| HostName::new(name).expect("a name"));
        let folded = |messages: [&str; 2]| -> Vec<String> {
            let messages = messages.map(|message| ((), message.to_owned()));
            by_host(messages, &names.iter().collect()).into_iter().map(|((), message)| message).collect()
        };
        assert_eq!(folded(["db@node1 reads logs-*", "db@node2 reads logs-*"]), ["db@node[1-2] reads logs-*"]);
        for apart in
            [["node1 lacks node2", "node2 lacks node1"], ["run `esapply start node1`", "run `esapply start node2`"]]
        {
            assert_eq!(folded(apart), apart);
        }
    }
}
