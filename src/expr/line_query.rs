//! Queries for lines, in Lucene's syntax: their fields, and forms that don't mean what their writer expects.

use regex_lite::Regex;
use serde::Serialize;
use std::collections::BTreeSet;
use std::sync::LazyLock;

static ESCAPED_CHARACTER: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?s)\\."));
/// A phrase, a regular expression or a range, with its sign. It is one term, even if it touches the next, as in `/api/orders`.
static LITERAL: LazyLock<Regex> = LazyLock::new(|| pattern(r#"(\B[-+!])?(?:"[^"]*"?|/[^/]*/?|[\[{][^\]}]*[\]}]?)"#));
static COLON: LazyLock<Regex> = LazyLock::new(|| pattern(r"\s*:\s*"));
static COMPARISON: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?:^|[\s(])([a-z@][\w.]*)\s*([<>]=?)\s*(\d[^\s)]*)"));

static FIELD_TERM: LazyLock<Regex> = LazyLock::new(|| pattern(r"^[a-z@][\w.]*:[\w.*-]+$"));
static ASSIGNMENT: LazyLock<Regex> = LazyLock::new(|| pattern(r"^[a-z@][\w.]*=[\w.*-]+$"));

#[expect(clippy::expect_used, reason = "the patterns are constants, and the tests use each")]
fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("a valid pattern")
}

/// In `/cart OR /pay` the regular expression `/cart OR /` reaches from one path into the next.
fn joins_paths(query: &str) -> bool {
    LITERAL.find_iter(query).any(|literal| {
        let continues_path = |next: char| !next.is_whitespace() && !"()^".contains(next);
        let touches_word = query.get(literal.end()..).is_some_and(|rest| rest.starts_with(continues_path));
        literal.as_str().ends_with('/') && literal.as_str().contains(char::is_whitespace) && touches_word
    })
}

fn doubt_about(word: &str, group: &ClauseGroup) -> Option<String> {
    let meant = match word {
        "and" | "or" | "not" => format!("the operator is {}", word.to_uppercase()),
        _ if !group.is_of_field && ASSIGNMENT.is_match(word) => {
            format!("a field needs a colon, as in {}", word.replacen('=', ":", 1))
        }
        _ => return None,
    };
    Some(format!("`{word}` was searched as text; {meant}"))
}

/// The part of a query between two brackets, or all of it.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is read from the query by itself")]
struct ClauseGroup {
    /// Its words are values of a named field.
    is_of_field: bool,
    /// It, or a group around it, follows a NOT.
    is_negated: bool,
    /// Those without NOT.
    clauses: usize,
    ors: usize,
    has_not: bool,
    /// It has an AND, or a NOT that does not follow all alternatives.
    has_other_operator: bool,
}

impl ClauseGroup {
    const fn add_clause(&mut self, is_negated: bool) {
        if is_negated {
            self.has_not = true;
            self.has_other_operator |= self.clauses <= self.ors;
        } else {
            self.clauses += 1;
        }
    }

    /// Two clauses without an operator are joined by AND.
    const fn mixes_or(&self) -> bool {
        self.ors > 0 && (self.has_other_operator || self.clauses > self.ors + 1)
    }
}

/// The structure of a query, as far as it can be read. The store judges its syntax.
#[derive(Debug, Default)]
pub struct QueryOutline {
    /// It has words without a field, which are searched in the text of lines.
    pub searches_text: bool,
    /// Lucene has no precedence: beside a clause that is required, those of an OR select nothing.
    mixes_or: bool,
    joins_paths: bool,
    /// `status >= 500` searches for two words. This is the comparison that was meant.
    meant_comparison: Option<String>,
    /// Its terms of the form FIELD:VALUE that are not negated, and whose value is a plain word.
    pub field_terms: Vec<String>,
    /// Why a word is searched as text although it looks like an operator or a field. It may be meant as text.
    pub doubt: Option<String>,
}

impl QueryOutline {
    /// Reads a query.
    pub fn of(query: &str) -> Self {
        let without_escapes = ESCAPED_CHARACTER.replace_all(query, "_");
        let without_literals = LITERAL.replace_all(&without_escapes, " ${1}_ ");
        let plain = COLON.replace_all(&without_literals, ":");
        let meant_comparison = COMPARISON.captures(&plain).map(|part| format!("{}:{}{}", &part[1], &part[2], &part[3]));
        let mut outline = Self { meant_comparison, joins_paths: joins_paths(&without_escapes), ..Self::default() };
        let (mut group, mut outer_groups) = (ClauseGroup::default(), Vec::new());
        let (mut follows_field, mut follows_not) = (false, false);
        let spaced = plain.replace("-(", " NOT (").replace("!(", " NOT (").replace('(', " ( ").replace(')', " ) ");
        for word in spaced.split_whitespace() {
            let is_negated = follows_not || word.starts_with(['-', '!']);
            group.has_other_operator |= word.starts_with('+') || matches!(word, "AND" | "&&");
            match word {
                "OR" | "||" => {
                    group.ors += 1;
                    group.has_other_operator |= group.has_not;
                }
                "AND" | "&&" | "NOT" => {}
                // Before a blank, a sign is a term without words.
                "+" | "-" | "!" => group.add_clause(false),
                "(" => {
                    group.add_clause(is_negated);
                    let inner = ClauseGroup {
                        is_of_field: group.is_of_field || follows_field,
                        is_negated: group.is_negated || is_negated,
                        ..ClauseGroup::default()
                    };
                    outer_groups.push(std::mem::replace(&mut group, inner));
                }
                ")" => {
                    outline.mixes_or |= group.mixes_or();
                    group = outer_groups.pop().unwrap_or_default();
                }
                // The field of a bracket, a weight, or the distance of a phrase's words.
                _ if word.ends_with(':') || word.starts_with(['^', '~']) => {}
                _ => {
                    group.add_clause(is_negated);
                    outline.searches_text |= !group.is_of_field && !word.contains(':');
                    outline.doubt = outline.doubt.or_else(|| doubt_about(word, &group));
                    // An escaped character was replaced, and the word is then not in the query.
                    if !is_negated && !group.is_negated && FIELD_TERM.is_match(word) && query.contains(word) {
                        outline.field_terms.push(word.to_owned());
                    }
                }
            }
            follows_field = word.ends_with(':');
            follows_not = word == "NOT" || (is_negated && follows_field);
        }
        outline.mixes_or |= group.mixes_or();
        outline
    }

    /// Why the query would give another answer than its writer expects.
    pub fn mistake(&self) -> Option<QueryMistake> {
        let (says, help) = if let Some(meant) = &self.meant_comparison {
            let help = format!("write '{meant}', or put the text into double quotes to search for its words");
            ("a comparison needs a colon after its field", help)
        } else if self.joins_paths {
            let help = r#"put each path into double quotes, as in '"/cart" OR "/pay"'"#;
            ("the text between two slashes would be a regular expression", help.to_owned())
        } else if self.mixes_or {
            let help = "add brackets, as in '(timeout OR refused) source:app' or 'timeout OR (NOT source:app)'. \
                 A text with slashes, square brackets or quotes is several terms; put all of it into double quotes";
            ("the query is ambiguous: it has OR beside AND, NOT or a further term", help.to_owned())
        } else {
            return None;
        };
        Some(QueryMistake { says, help })
    }
}

/// What is wrong with a query, and what to write.
#[derive(Debug, Serialize)]
pub struct QueryMistake {
    /// What is wrong.
    pub says: &'static str,
    /// What to write. It may quote the query.
    pub help: String,
}

/// The fields in a query of Lucene's syntax.
pub fn query_fields(query: &str) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    let (mut word, mut has_word_ended, mut is_name) = (String::new(), false, false);
    let mut rest = query.chars().chain([' ']);
    while let Some(character) = rest.next() {
        let ends_word = character.is_whitespace() || "()!^~\"/[{".contains(character);
        if ends_word && is_name && !word.is_empty() {
            names.insert(std::mem::take(&mut word));
            is_name = false;
        }
        if has_word_ended && !ends_word && character != ':' {
            word.clear();
        }
        has_word_ended = ends_word;
        match character {
            '\\' => word.extend(rest.next()),
            '"' | '/' => skip_to(&[character], &mut rest),
            '[' | '{' => skip_to(&[']', '}'], &mut rest),
            ':' => {
                is_name = word == "_exists_";
                names.extend(Some(std::mem::take(&mut word)).filter(|name| !is_name && !name.is_empty()));
            }
            '+' | '-' if word.is_empty() => {}
            _ if ends_word => {}
            _ => word.push(character),
        }
        is_name &= character != '"';
    }
    names
}

fn skip_to(ends: &[char], rest: &mut impl Iterator<Item = char>) {
    while let Some(character) = rest.next().filter(|character| !ends.contains(character)) {
        if character == '\\' {
            rest.next();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{QueryOutline, query_fields};

    fn is_refused(query: &str) -> bool {
        QueryOutline::of(query).mistake().is_some()
    }

    #[test]
    fn or_beside_another_operator_needs_brackets() {
        for query in [
            "a OR b c",
            "a b || c",
            "a OR b AND c",
            "a OR NOT b",
            "-a OR b",
            "x:(a OR b c)",
            "a OR b x:(c)",
            "a OR NOT b c",
            "a -b OR c",
            "a OR b - c",
            "a OR - b",
            "a OR -(b)",
            r#"a OR -"b""#,
            r#"a OR "b"c"#,
            r#"a OR b-"c""#,
            "a OR /api/orders",
            "a OR api/v1/orders",
        ] {
            assert!(is_refused(query), "{query}");
        }
        let clear = ["a OR b OR c", "(a OR b) c", "x:(a OR b) NOT c", "x:(a b)^2 OR y : c", "a OR (NOT b)", "a or b c"];
        let with_not = ["a OR b NOT c", "a OR b -c NOT x:(d OR e)", "a OR b -x:(c) !(d)"];
        let literal = [r#""a OR b" c"#, r#"a OR "b \" c""#, "x:[1 TO 2] OR /a b/", r"a\ b OR c-d"];
        let touching = [r#"a OR x:"b c"~2^3"#, r#"a OR b -"c" -x:"d""#, r#"("a"OR"b")"#, r"a OR \/api\/orders"];
        for query in clear.into_iter().chain(with_not).chain(literal).chain(touching) {
            assert!(!is_refused(query), "{query}");
        }
    }

    #[test]
    fn paths_are_not_taken_for_a_regular_expression() {
        for query in ["/cart OR /pay", "x:/cart OR x:/pay", "GET /cart /pay", "/cart OR /_health", "/a OR /.env"] {
            assert!(is_refused(query), "{query}");
        }
        for query in [r#""/cart" OR "/pay""#, "GET /api/orders", "x:/a b/ c", "/a/ OR /b/", "(x:/a b/)"] {
            assert!(!is_refused(query), "{query}");
        }
    }

    #[test]
    fn a_comparison_needs_its_colon() {
        for query in ["typed.status>=500", "a (typed.status >= 500)"] {
            assert_eq!(QueryOutline::of(query).meant_comparison.as_deref(), Some("typed.status:>=500"));
        }
        for query in ["x:>=500", "x: >5", "x:(>=500 AND <600)", "x:(>1 <5)", "List<String>", r#""a > 5""#] {
            assert!(!is_refused(query), "{query}");
        }
    }

    #[test]
    fn a_word_that_looks_like_an_operator_or_a_field_is_named() {
        let doubt = |query| QueryOutline::of(query).doubt;
        assert_eq!(doubt("a:b and c:d").unwrap(), "`and` was searched as text; the operator is AND");
        assert!(doubt("a:b level=ERROR").unwrap().ends_with("as in level:ERROR"));
        assert_eq!(doubt(r#""not found" AND fields:user.id=7 fields:"a=b" fields:(a=b)"#), None);
    }

    #[test]
    fn the_terms_of_fields_are_those_that_can_be_asked_alone() {
        let outline =
            QueryOutline::of(r#"(source:shp OR host:db-1) NOT a:b NOT (o:p) -c:d e:"f g" h:(i j) k:l\/m n:>5 word"#);
        assert_eq!(outline.field_terms, ["source:shp", "host:db-1"]);
    }

    #[test]
    fn only_words_without_a_field_search_the_text() {
        for (query, expected) in [("a", true), (r#"x:a ("b: c")"#, true), ("x:(a OR (b)) NOT y:c", false), ("", false)]
        {
            assert_eq!(QueryOutline::of(query).searches_text, expected, "{query}");
        }
    }

    #[test]
    fn only_the_fields_of_a_query_are_taken_for_fields() {
        for (query, expected) in [
            ("timeout -level:INFO +(host : a OR !typed.user-id:>=5)", "host level typed.user-id"),
            (r#""a: \" b:c" d\:e /f:g/ arrived:[2026-01-01T10:00:00Z TO *} x:y"#, "arrived x"),
            (r"(_exists_:level) word typed.\*:5", "level typed.*"),
            ("\"open: ", ""),
        ] {
            assert_eq!(Vec::from_iter(query_fields(query)).join(" "), expected, "{query}");
        }
    }
}
