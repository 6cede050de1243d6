//! Checks the scopes on the standard input, one on each line. A line that starts with `#` is a comment.

use std::error::Error;
use std::process::ExitCode;
use std::time::Instant;

use pontoon_model::{Outcome, Scope};

/// Returns whether the properties hold in every scope.
fn check_all() -> Result<bool, Box<dyn Error>> {
    let input = std::io::read_to_string(std::io::stdin())?;
    let lines: Vec<&str> = input
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .collect();
    let scopes: Vec<Scope> = lines.iter().map(|line| line.parse()).collect::<Result<_, _>>()?;
    if scopes.is_empty() {
        return Err("the standard input has no scope, such as: abc-ab terms=2 elections=2 writes=1 wipes=1".into());
    }
    let mut all_hold = true;
    for (line, scope) in lines.iter().zip(scopes) {
        let start = Instant::now();
        let Outcome { states, violation } = scope.check();
        let Some(violation) = violation else {
            println!("{line}: holds in {states} states, {:.1?}", start.elapsed());
            continue;
        };
        all_hold = false;
        println!("{line}: VIOLATES \"{}\", found in {states} states:", violation.property);
        violation.steps.iter().for_each(|step| println!("  {step}"));
    }
    Ok(all_hold)
}

fn main() -> ExitCode {
    match check_all() {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("pontoon-model: {error}");
            ExitCode::from(2)
        }
    }
}
