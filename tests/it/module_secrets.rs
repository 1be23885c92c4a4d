//! Secrets in the requests of resources, settings and hooks.

use crate::module_apis::assert_passes;
use crate::module_guide::module_of_guide;

#[test]
fn a_body_neither_sends_the_name_of_a_secret_nor_shows_its_hash() {
    let assert_not_sent = |body: &str, says: &str| {
        let module = module_of_guide("mailer").replace("{{ entry(row) }}", body);
        let module = module.replace("'es_cluster'}", "'es_cluster' | bcrypt('salt')}");
        let case = format!(
            r#"case "it" {{
                roles {{ mailer on="node1" {{ queue "a"; }} }}
                answer "GET /queues" "{{}}"
                answer "POST /queues"
                writes "queues" value=1 holds=#false says="{says}" {{ lacks "POST"; }}
            }}"#
        );
        assert_passes("mailer", &module, &case);
    };
    assert_not_sent("{{ [row] | each(entry) }}", "don't work inside `where` and `each`");
    let hash_as_key = "{% set hash = entry(row).owner %}{{ {hash: row.sise} if '$2a$' in hash }}";
    assert_not_sent(hash_as_key, "its body fails with the values of its secrets");
}

#[test]
fn no_command_and_no_path_gets_the_name_of_a_secret_as_a_password() {
    let assert_not_sent = |request: &str, says: &str| {
        let module = module_of_guide("mailer").replace("params {", "params { password type=\"secret\";");
        let module =
            module.replace(r#"http "POST" "/queues/{{ row.name | url_part }}" body="{{ entry(row) }}""#, request);
        let case = format!(
            r#"case "it" {{
                secret "word" "WORD" from="env"
                roles {{ mailer on="node1" {{ password "word"; queue "a"; }} }}
                answer "GET /queues" "{{}}"
                answer "/add"
                writes "queues" value=1 holds=#false says="{says}" {{ lacks "/add"; }}
            }}"#
        );
        assert_passes("mailer", &module, &case);
    };
    let only_in_a_body = "work only in the `body` of an `http` probe";
    assert_not_sent(r#"exec "/add" "{{ password | reveal }}""#, only_in_a_body);
    assert_not_sent(r#"exec "/add" "{{ password | bcrypt('salt') }}""#, only_in_a_body);
    assert_not_sent(r#"http "POST" "/add?p={{ password | reveal | url_part }}""#, only_in_a_body);
    assert_not_sent(r#"http "POST" "/add?p={{ password | url_part }}""#, "would send the text `<secret word>`");
    assert_not_sent(r#"exec "/add" "{{ password }}""#, "would send the text `<secret word>`");
    for body in ["password", "password | upper", "password | reveal ~ password"] {
        assert_not_sent(
            &format!(r#"http "POST" "/add" body="{{{{ {body} }}}}""#),
            "would send the text `<secret word>`",
        );
    }
    assert_not_sent(
        r#"http "POST" "/add" body="{{ row.pasword | reveal }}""#,
        "`reveal` needs a text, but its input is undefined",
    );
    assert_not_sent(r#"tcp send="/add {{ password }}""#, "would send the text `<secret word>`");
}

#[test]
fn a_hash_that_is_made_in_wanted_is_not_sent() {
    let module = module_of_guide("mailer")
        .replace("wanted \"queue\"", "wanted \"[{'name': 'a', 'size': 'b' | bcrypt('salt')}]\"");
    let case = r#"case "it" {
        roles { mailer on="node1"; }
        answer "GET /queues" "{}"
        answer "POST /queues"
        writes "queues" value=1 holds=#false says="would send the text `<bcrypt of" { lacks "POST"; }
    }"#;
    assert_passes("mailer", &module, case);
}

#[test]
fn a_plain_setting_sends_neither_a_secret_nor_its_name() {
    for (body, says) in [
        ("password", "would send the text `<secret word>`"),
        ("password | reveal", "no secrets are known here"),
        ("password | bcrypt('salt')", "no secrets are known here"),
    ] {
        let module = module_of_guide("broker").replace("params {", "params { password type=\"secret\";");
        let case = format!(
            r#"case "it" {{
                secret "word" "WORD" from="env"
                roles {{ broker on="node1" {{ password "word"; }} }}
                answer "/settings"
                writes "runtime-settings" value=1 holds=#false says="{says}" {{ lacks "PUT"; }}
            }}"#
        );
        assert_passes("broker", &module.replace("value | tojson", body), &case);
    }
}

#[test]
fn a_secret_in_a_hook_refuses_the_plan_before_any_restart() {
    let is_refused = r#"has "uses the secret `word`" "--waive broker.secret-in-hook""#;
    let is_accepted = r#"lacks "secret-in-hook""#;
    let setting = |name: &str, when: &str| {
        format!(
            r#"setting "{name}" when="{when}" {{
                read {{ http "GET" "/login" on="any" value="text"; }}
                write {{ http "POST" "/login" on="any" body="{{{{ password }}}}"; }}
            }};"#
        )
    };
    let settings = setting("login", "port != 1") + &setting("absent", "port == 1");
    for (hook, expected) in [
        (r#"call { http "POST" "/login" body="{{ password }}"; }"#, is_refused),
        (r#"call { http "POST" "/login" body="{{ password | reveal }}"; }"#, is_refused),
        (r#"set "runtime-settings" to=1; restore "runtime-settings""#, is_refused),
        (r#"set "login" to=1; restore "login""#, is_refused),
        (r#"set "absent" to=1; restore "absent""#, is_accepted),
        (r#"call { http "POST" "/login" body="{{ port }}"; }"#, is_accepted),
        (r#"call when="port == 1" { http "POST" "/login" body="{{ password }}"; }"#, is_accepted),
        (r#"call best-effort=#true { http "POST" "/login" body="{{ password }}"; }"#, is_accepted),
    ] {
        let with_hook =
            format!(r#"{settings} rolling {{ after-ready {{ {hook}; }}; }}; params {{ password type="secret";"#);
        let case = format!(
            r#"case "it" {{
                secret "word" "WORD" from="env"
                before {{ roles {{ broker on="node1" {{ password "word"; }} }} }}
                roles {{ broker on="node1" {{ password "word"; config {{ size 1; }} }} }}
                plan {{ {expected}; }}
            }}"#
        );
        assert_passes(
            "broker",
            &module_of_guide("broker").replace("value | tojson", "password").replace("params {", &with_hook),
            &case,
        );
    }
}

#[test]
fn the_first_member_decides_whether_a_hook_writes_a_setting() {
    for (port_of_setting, expected) in
        [(8001, r#"has "`after-ready` uses the secret""#), (8002, r#"lacks "secret-in-hook""#)]
    {
        let with_hook = r#"setting "login" when="port == PORT" {
                read { http "GET" "/login" on="any" value="text"; }
                write { http "POST" "/login" on="any" body="{{ password }}"; }
            }
            rolling { after-ready { set "login" to=1 when="port == 8002"; restore "login"; } }
            params { password type="secret";"#;
        let first = r#"broker "a" on="node1" { password "word"; port 8001; }"#;
        let case = format!(
            r#"case "it" {{
                secret "word" "WORD" from="env"
                before {{ roles {{ {first}; broker "b" on="node2" {{ password "word"; port 8002; }} }} }}
                roles {{ {first}; broker "b" on="node2" {{ password "word"; port 8002; config {{ size 1; }} }} }}
                plan {{ {expected}; }}
            }}"#
        );
        let with_hook = with_hook.replace("PORT", &port_of_setting.to_string());
        assert_passes("broker", &module_of_guide("broker").replace("params {", &with_hook), &case);
    }
}
