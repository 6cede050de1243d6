//! include/pontoon.h and go-shim's copy of it match this crate.

use std::path::Path;

#[test]
fn the_committed_header_is_current() {
    let dir = env!("CARGO_MANIFEST_DIR");
    let config = cbindgen::Config::from_file(format!("{dir}/cbindgen.toml")).expect("cbindgen.toml");
    let mut generated = Vec::new();
    cbindgen::generate_with_config(dir, config)
        .expect("the crate can be read")
        .write(&mut generated);

    for name in ["include/pontoon.h", "go-shim/internal/core/pontoon.h"] {
        let path = Path::new(dir).join("../..").join(name);
        if std::env::var_os("UPDATE_HEADER").is_some() {
            std::fs::write(&path, &generated).expect("the header can be written");
        }
        assert!(
            !path.is_symlink(),
            "{name} must be a regular file: Go's module zips drop symbolic links"
        );
        let committed = std::fs::read(&path).expect("the header exists");
        assert!(
            committed == generated,
            "{name} is stale: run `make header` and commit it"
        );
    }
}
