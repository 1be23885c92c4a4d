use super::*;

fn digest(text: &str) -> Digest {
    Digest::of(text.as_bytes())
}

fn key(module: &str, plugin: Option<&str>, version: &str) -> LockKey {
    let module = ModuleName::new(module).expect("name");
    LockKey::new(module, plugin.map(str::to_owned), Version::parse(version).expect("version"))
}

fn locked(name: &str, into: &str) -> Locked {
    let file = |name: &str| LockedFile { name: name.to_owned(), sha256: digest(name), size: 7 };
    let bundle = Bundle { bundle: digest(name), name: name.to_owned(), size: u64::MAX, into: into.to_owned() };
    Locked {
        source: format!("file \"{name}\" \\ größe"),
        files: vec![file("a.jar"), file("b \"quoted\".jar")],
        bundle: Some(bundle),
        ..Locked::default()
    }
}

fn sample() -> Lock {
    let on_host =
        Locked { source: "system /usr/bin/x".to_owned(), system: Some("/usr/bin/x".to_owned()), ..Locked::default() };
    let artifacts = [
        (key("store", None, "2.0.1"), locked("store-2.0.1", "")),
        (key("store", Some("geo"), "2.0.1.0"), locked("geo-2.0.1.0", "plugins/geo")),
        (key("store", Some("alt"), "1"), locked("alt-1", "plugins/alt")),
        (key("runtime", None, "11.0.13"), on_host),
    ];
    Lock { artifacts: artifacts.into() }
}

fn messages(text: &str) -> Vec<String> {
    let (lock, found) = Lock::parse(text, SourceId(0));
    assert!(lock.is_none(), "{text}");
    assert!(found.iter().all(|diag| diag.code == crate::diag::Code::BadLock));
    found.iter().map(|diag| diag.message.clone()).collect()
}

#[test]
fn a_written_lock_file_reads_back_unchanged() {
    let text = sample().to_kdl();
    let (lock, found) = Lock::parse(&text, SourceId(0));
    assert!(found.is_empty(), "{found:?}\n{text}");
    assert_eq!(lock.as_ref(), Some(&sample()));
    assert_eq!(lock.map(|lock| lock.to_kdl()), Some(text));
}

#[test]
fn a_lock_file_without_artifacts_is_valid() {
    let (lock, found) = Lock::parse(&Lock::default().to_kdl(), SourceId(0));
    assert!(found.is_empty());
    assert_eq!(lock, Some(Lock::default()));
}

#[test]
fn format_2_is_written_only_for_what_format_1_cannot_say() {
    assert!(sample().to_kdl().contains("lock format=1\n"));
    let contents = Contents {
        parts: [("jdk".to_owned(), true), ("plugins/geo".to_owned(), false)].into(),
        programs: [(Processor::X86_64, None), (Processor::Aarch64, Version::parse("2.17").ok())].into(),
    };
    let (tool, plain) = (key("tool", None, "1"), locked("tool-1", ""));
    let additions = [
        (tool.clone().on(Processor::Aarch64), plain.clone()),
        (tool.clone(), Locked { unofficial: Some("a build for tests".to_owned()), ..plain.clone() }),
        (tool.clone(), Locked { contents: Some(Contents::default()), ..plain.clone() }),
        (tool, Locked { contents: Some(contents), ..plain }),
    ];
    for (key, locked) in additions {
        let mut lock = sample();
        lock.artifacts.insert(key, locked);
        let text = lock.to_kdl();
        assert!(text.contains("lock format=2\n"), "{text}");
        assert_eq!(Lock::parse(&text, SourceId(0)).0, Some(lock), "{text}");
    }
}

#[test]
fn a_processor_without_an_entry_of_its_own_uses_the_default_one() {
    let mut lock = sample();
    let on_arm = key("store", None, "2.0.1").on(Processor::Aarch64);
    assert_eq!(lock.entry(&on_arm), Some(&locked("store-2.0.1", "")));
    lock.artifacts.insert(on_arm.clone(), locked("for-arm", ""));
    assert_eq!(lock.entry(&on_arm), Some(&locked("for-arm", "")));
    assert_eq!(lock.entry(&key("store", None, "2.0.1")), Some(&locked("store-2.0.1", "")));
}

#[test]
fn every_mistake_is_reported_in_one_run() {
    let text = "lock format=1\nartifact \"store\" version=\"x\" source=\"file\" { bundle \"b\" sha256=\"1\" size=-1; }\n\
                artefact \"y\"\nartifact \"z\" version=\"1\" source=\"s\" colour=\"red\" { system \"p\"; }\n";
    assert_eq!(messages(text).len(), 5, "{:?}", messages(text));
}

#[test]
fn locked_paths_cannot_leave_their_folder() {
    let bundle = |name: &str, into: &str| {
        let sha256 = digest("x");
        format!(
            "lock format=1\nartifact \"a\" version=\"1\" source=\"s\" {{ bundle \"{name}\" sha256=\"{sha256}\" size=1 into=\"{into}\"; }}"
        )
    };
    assert!(Lock::parse(&bundle("a-1", "plugins/a"), SourceId(0)).0.is_some());
    for (name, into) in
        [("../a", "x"), ("a/b", "x"), ("", "x"), ("a", "../x"), ("a", "/x"), ("a", "x//y"), ("a", "x/./y")]
    {
        assert!(!messages(&bundle(name, into)).is_empty(), "{name} {into}");
    }
}

#[test]
fn other_formats_and_hostile_texts_are_refused() {
    assert_eq!(messages("lock format=3"), ["this program can't read the format of the lock file"]);
    assert_eq!(messages("").len(), 1);
    assert_ne!(messages("lock format=1\nartifact \"a"), [""; 0]);
    assert_eq!(messages(&"a {".repeat(100_000)).len(), 1);
    assert_eq!(messages(&"/*".repeat(100_000)).len(), 1);
    let twice = sample().to_kdl().replace("\"geo\" version=\"2.0.1.0\"", "\"alt\" version=\"1\"");
    assert_eq!(messages(&twice), ["store plugin alt 1 is locked twice"]);
}
