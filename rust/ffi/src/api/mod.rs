//! The functions of the ABI: each looks at its arguments, enters the node and
//! writes its outputs. Their documentation is the header's.

// The header's order, which is the order of use. Blank lines keep rustfmt from
// sorting.
mod make;

mod inputs;

mod drain;

mod outputs;

mod end;

mod changes;

mod members;

mod identity;

mod store;

mod cache;

mod info;

pub use cache::*;
pub use changes::*;
pub use drain::*;
pub use end::*;
pub use identity::*;
pub use info::*;
pub use inputs::*;
pub use make::*;
pub use members::*;
pub use outputs::*;
pub use store::*;

use pontoon_core::Proposal;

use crate::abi::{PontoonNode, PontoonStarted, PontoonStatus, PontoonStep};
use crate::boundary::with_running_node;
use crate::failure::Failure;
use crate::node::Node;
use crate::raw;

/// Where the caller wants a PontoonStep, if anywhere.
///
/// # Safety
/// As for [`raw::output`].
unsafe fn step_out(step: *mut PontoonStep) -> Result<Option<raw::Out<PontoonStep>>, Failure> {
    if step.is_null() {
        return Ok(None);
    }
    // SAFETY: as promised by the caller.
    unsafe { raw::output(step).map(Some) }
}

/// Gives the node an input that only needs the time, and says what it waits for then.
///
/// # Safety
/// As for [`raw::output`].
unsafe fn input(
    node: PontoonNode,
    now_ms: u64,
    step: *mut PontoonStep,
    act: impl FnOnce(&mut Node, u64) -> Result<(), Failure>,
) -> PontoonStatus {
    with_running_node(node, |node| {
        // SAFETY: as promised by the caller.
        let step = unsafe { step_out(step)? };
        let now_ms = node.clock(now_ms);
        act(node, now_ms)?;
        write_step(step, node);
        Ok(())
    })
}

/// Where the caller wants a PontoonStarted, if anywhere.
///
/// # Safety
/// As for [`raw::output`].
unsafe fn started_out(started: *mut PontoonStarted) -> Result<Option<raw::Out<PontoonStarted>>, Failure> {
    if started.is_null() {
        return Ok(None);
    }
    // SAFETY: as promised by the caller.
    unsafe { raw::output(started).map(Some) }
}

fn write_started(started: Option<raw::Out<PontoonStarted>>, proposal: Proposal) {
    if let Some(started) = started {
        started.write(PontoonStarted {
            struct_size: 0,
            index: proposal.index,
            term: proposal.term,
        });
    }
}

fn write_step(step: Option<raw::Out<PontoonStep>>, node: &Node) {
    if let Some(step) = step {
        step.write(node.step());
    }
}
