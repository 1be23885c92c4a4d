//! A large answer gives the same results as plain data, and more work is allowed on it.

use super::{Context, ExprErrorKind, SharedValue, eval};
use serde_json::{Value, json};

fn rows(count: usize) -> Value {
    let row = |n: usize| json!({"id": n / 2, "node": format!("n{}", n % 7), "at": [n % 5, n % 3], "spare": n % 2});
    (0..count).map(row).collect()
}

/// A context that has the data as `body`, and claims this size for it.
fn answer(body: &Value, size: usize) -> Context {
    let body = SharedValue::from_json(body.to_string().as_bytes()).expect("JSON");
    Context::new(&json!({})).with_answer([("body".to_owned(), body)], size)
}

#[test]
fn json_is_read_as_serde_reads_it() {
    let wide = (0..20).map(|n| format!(r#""k{n}": {n}, "#)).collect::<Vec<_>>().concat();
    let text = format!(
        r#"[{{"b": 1, "a": {{"b": -2, "a": 0.5}}}}, {{"a": 1, "b": 2, "a": "\u00e4"}}, {{{wide}"k3": null}}, {{}}, [], true]"#
    );
    let expected: Value = serde_json::from_str(&text).expect("JSON");
    assert_eq!(SharedValue::from_json(text.as_bytes()).expect("JSON").beginning(1000), expected.to_string());
    assert!(SharedValue::from_json(b"[1] 2").is_none());
}

#[test]
fn a_table_gives_the_results_of_a_plain_list_also_when_it_remembers_them() {
    let (body, mut seen) = (rows(600), 0);
    let context = answer(&body, 0);
    let where_even = "where(_row_expression('row', 'row.id % n == 0', {'n': n}))";
    let expressions = [
        "body | selectattr('node', 'equalto', 'n' ~ n) | list",
        "body | selectattr('absent', 'equalto', 'n' ~ n) | list",
        "body | rejectattr('id', 'lt', n) | map(attribute='at') | flatten | unique | list",
        "[body | map(attribute='id') | sum(start=n), body | map(attribute='spare') | select | sum]",
        &format!("(body | {where_even} | list + body[-n:]) | list"),
        "rows_at(body, 'at', n) + rows_at(body, 'node', 'n' ~ n)",
        "rows_losing(body, 'at', [n]) + rows_losing(body, 'at', [0, n], 'spare')",
        "only_copies(body, ['id'], 'node', ['n' ~ n, 'n' ~ (n + 1)])",
    ];
    for text in expressions {
        for n in [1, 2, 1] {
            let result = context.with(&json!({ "n": n })).eval(text);
            assert_eq!(result, eval(text, &json!({"body": body, "n": n})), "{text} with {n}");
            seen += usize::from(result.is_ok_and(|list| list != json!([])));
        }
    }
    assert_eq!(seen, 3 * (expressions.len() - 1));
}

#[test]
fn a_table_is_read_once_for_many_questions() {
    let each_node = "{% for n in range(1500) %}\
        {{ only_copies(body | selectattr('spare', 'lt', 2) | list, ['id'], 'node', 'x' ~ n) | length }}{% endfor %}";
    let body = rows(2000);
    assert_eq!(answer(&body, 0).render(each_node), Ok("0".repeat(1500)));
}

#[test]
fn the_limits_follow_the_size_of_the_answer() {
    let body = json!("x".repeat(1 << 20));
    let limit = |size: usize, text: &str| answer(&body, size).eval(text).err().map(|error| error.kind);
    let in_each_row = "[1] | each(_row_expression('row', '([body] * 150) | map(\"length\") | sum', {'body': body}))";
    for text in ["[body, body]", "([body] * 150) | map('length') | sum", in_each_row] {
        assert_eq!((limit(0, text), limit(1_000_000, text)), (Some(ExprErrorKind::Limit), None), "{text}");
    }
    assert_eq!(limit(1_000_000, "([body] * 5000) | map('length') | sum"), Some(ExprErrorKind::Limit));
}
