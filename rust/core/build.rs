//! Does nothing, unless the feature `mutants` asks for the deliberate bugs.

#[cfg(feature = "mutants")]
#[path = "mutants/substitute.rs"]
mod substitute;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    #[cfg(feature = "mutants")]
    substitute::write_modules();
}
