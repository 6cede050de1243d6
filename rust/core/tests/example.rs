//! Runs the example of docs/rust.md and compares its output with the page.

#[allow(dead_code, reason = "the example's main is not called")]
#[path = "../examples/three_nodes.rs"]
mod three_nodes;

#[test]
fn three_nodes_prints_what_the_page_shows() {
    let mut out = vec![];
    three_nodes::scenario(&mut out).unwrap();
    let out = String::from_utf8(out).unwrap();
    let want: String = (4..=6)
        .map(|id| format!("server {id} applied: hello world again\n"))
        .collect();
    assert_eq!(out, want);
    let page = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/rust.md")).unwrap();
    assert!(page.contains(&out), "docs/rust.md does not show:\n{out}");
}
