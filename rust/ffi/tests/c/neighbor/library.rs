//! Another static Rust library, with its own copy of the standard library.

/// Returns 1 after it has caught a panic of its own.
#[unsafe(no_mangle)]
pub extern "C" fn neighbor_catches_panic() -> i32 {
    std::panic::catch_unwind(|| panic!("deliberate")).is_err().into()
}
