//! Replays one seed, or runs many.

use std::ops::Range;
use std::process::ExitCode;
use std::time::Instant;

use pontoon_sim::search::{Bounds, ServiceBounds, search_service};
use pontoon_sim::{report, run_seeds, silence_panics};

const USAGE: &str = "\
pontoon-sim --seed S [--steps N] [--trace]      replay one seed
pontoon-sim --seed S --plan                     print its plan as JSON, for tests/regressions
pontoon-sim --seeds A..B [--jobs J]             run many
pontoon-sim --search [--servers N --depth D --elections N --proposals N --heartbeats N --crashes N --duplicates N
            --inflight N --seconds N --service --founders N --changes N --snapshots N --transfers N
            --reads N --wipe --established]
                                                every order of events within small bounds
pontoon-sim --mutant NAME --seeds A..B          with a planted bug (needs the feature mutants)
pontoon-sim --mutants [--mutant NAME] [--seeds A..B] [--jobs J]
                                                every bug in turn, or one (seeds 0..2000)";

#[derive(Default)]
struct Options {
    seeds: Range<u64>,
    steps: Option<u64>,
    jobs: Option<usize>,
    trace: bool,
    plan: bool,
    mutant: Option<String>,
    mutants: bool,
    search: bool,
    bounds: Bounds,
    service: ServiceBounds,
}

fn parse(mut args: impl Iterator<Item = String>) -> Result<Options, String> {
    let mut options = Options::default();
    while let Some(arg) = args.next() {
        let mut value = || args.next().ok_or_else(|| format!("{arg} needs a value"));
        match arg.as_str() {
            "--seed" => {
                let seed = number(&arg, &value()?)?;
                options.seeds = seed..seed.saturating_add(1);
            }
            "--seeds" => options.seeds = range(&arg, &value()?)?,
            "--steps" => options.steps = Some(number(&arg, &value()?)?),
            "--jobs" => options.jobs = Some(number(&arg, &value()?)? as usize),
            "--trace" => options.trace = true,
            "--plan" => options.plan = true,
            "--mutant" => options.mutant = Some(value()?),
            "--search" => options.search = true,
            "--servers" => options.bounds.servers = number(&arg, &value()?)? as usize,
            "--depth" => options.bounds.depth = number(&arg, &value()?)? as usize,
            "--elections" => options.bounds.elections = few(&arg, &value()?)?,
            "--proposals" => options.bounds.proposals = few(&arg, &value()?)?,
            "--heartbeats" => options.bounds.heartbeats = few(&arg, &value()?)?,
            "--crashes" => options.bounds.crashes = few(&arg, &value()?)?,
            "--duplicates" => options.bounds.duplicates = few(&arg, &value()?)?,
            "--service" => options.bounds.service = true,
            "--founders" => options.bounds.founders = number(&arg, &value()?)? as usize,
            "--changes" => options.bounds.changes = few(&arg, &value()?)?,
            "--snapshots" => options.bounds.snapshots = few(&arg, &value()?)?,
            "--transfers" => options.bounds.transfers = few(&arg, &value()?)?,
            "--reads" => options.service.reads = few(&arg, &value()?)?,
            "--wipe" => options.service.wipe = true,
            "--established" => options.service.established = true,
            "--inflight" => options.bounds.inflight = number(&arg, &value()?)? as usize,
            "--seconds" => options.bounds.seconds_max = number(&arg, &value()?)?,
            "--mutants" => options.mutants = true,
            _ => return Err(format!("unknown option {arg}")),
        }
    }
    if options.mutants && options.seeds == (0..0) {
        options.seeds = 0..2000;
    }
    if !(1..=7).contains(&options.bounds.servers) {
        return Err("--servers takes 1 to 7".into());
    }
    if options.bounds.changes + options.bounds.transfers > 0 && !options.bounds.service {
        return Err("--changes and --transfers need --service".into());
    }
    check_service(&options.bounds, &options.service)?;
    if options.seeds.is_empty() && !options.search {
        return Err("no seeds were given: use --seed S or --seeds A..B".into());
    }
    Ok(options)
}

fn check_service(bounds: &Bounds, service: &ServiceBounds) -> Result<(), &'static str> {
    if !bounds.service && (service.reads > 0 || service.wipe || service.established) {
        return Err("--reads, --wipe and --established need --service");
    }
    let has_fixed_voters = bounds.founders == 0 && bounds.changes == 0;
    if service.wipe && (bounds.servers < 2 || !has_fixed_voters) {
        return Err("--wipe needs at least two servers, and does not work with --founders or --changes");
    }
    Ok(())
}

fn number(option: &str, text: &str) -> Result<u64, String> {
    text.parse().map_err(|_| format!("{option} takes a number, not {text}"))
}

fn few(option: &str, text: &str) -> Result<u8, String> {
    text.parse()
        .map_err(|_| format!("{option} takes a number up to 255, not {text}"))
}

fn range(option: &str, text: &str) -> Result<Range<u64>, String> {
    let (from, to) = text
        .split_once("..")
        .ok_or_else(|| format!("{option} takes A..B, not {text}"))?;
    Ok(number(option, from)?..number(option, to)?)
}

fn main() -> ExitCode {
    silence_panics();
    if std::env::args().any(|arg| arg == "-h" || arg == "--help") {
        println!("{USAGE}");
        return ExitCode::SUCCESS;
    }
    match parse(std::env::args().skip(1)) {
        Ok(options) => match put_back(&options) {
            Ok(()) if options.mutants => hunt_mutants(&options),
            Ok(()) if options.search => run_search(&options.bounds, &options.service),
            Ok(()) => run(&options),
            Err(text) => {
                eprintln!("{text}");
                ExitCode::from(2)
            }
        },
        Err(text) => {
            eprintln!("{text}\n{USAGE}");
            ExitCode::from(2)
        }
    }
}

fn run(options: &Options) -> ExitCode {
    let steps_max = options.steps.unwrap_or(u64::MAX);
    if options.plan {
        println!("{}", pontoon_sim::plan_json(options.seeds.start));
        return ExitCode::SUCCESS;
    }
    if options.trace {
        let (lines, violation) = report::transcript(options.seeds.start, steps_max);
        lines.iter().for_each(|line| println!("{line}"));
        return if violation.is_some() {
            ExitCode::FAILURE
        } else {
            ExitCode::SUCCESS
        };
    }
    let start = Instant::now();
    let summary = run_seeds(options.seeds.clone(), jobs(options), steps_max);
    println!("{}", report::summary(&summary, start.elapsed().as_secs_f64()));
    let Some(failure) = &summary.failure else {
        return ExitCode::SUCCESS;
    };
    let mutant = options
        .mutant
        .as_ref()
        .map_or(String::new(), |name| format!(" --mutant {name}"));
    let steps = options.steps.map_or(String::new(), |steps| format!(" --steps {steps}"));
    let command = format!("pontoon-sim{mutant} --seed {}{steps}", failure.seed);
    println!("\n{}", report::failure(failure, &command, steps_max));
    ExitCode::FAILURE
}

fn run_search(bounds: &Bounds, service: &ServiceBounds) -> ExitCode {
    let start = Instant::now();
    let (found, completed) = search_service(bounds, service);
    let end = if found.complete {
        "nothing is left within the bounds"
    } else {
        "stopped"
    };
    let seconds = start.elapsed().as_secs_f64();
    println!("{bounds:?}");
    if bounds.service {
        println!("{service:?}");
        println!(
            "states after a served read: {}, after a transfer: {}, after an admission: {}",
            completed.reads, completed.transfers, completed.admissions
        );
    }
    println!("{} states, depth {}, {seconds:.1} s: {end}", found.states, found.depth);
    let Some((violation, lines)) = found.violation else {
        return ExitCode::SUCCESS;
    };
    println!("\nVIOLATION {violation}\nThe shortest path to it:");
    lines.iter().for_each(|line| println!("  {line}"));
    ExitCode::FAILURE
}

fn jobs(options: &Options) -> usize {
    options
        .jobs
        .unwrap_or_else(|| std::thread::available_parallelism().map_or(1, usize::from))
}

#[cfg(feature = "mutants")]
fn put_back(options: &Options) -> Result<(), String> {
    options.mutant.as_deref().map_or(Ok(()), pontoon_sim::mutants::put_back)
}

#[cfg(feature = "mutants")]
fn hunt_mutants(options: &Options) -> ExitCode {
    let survivors = pontoon_sim::mutants::hunt(options.mutant.as_deref(), &options.seeds, jobs(options));
    match survivors.is_empty() {
        true => ExitCode::SUCCESS,
        false => {
            println!("survived: {}", survivors.join(", "));
            ExitCode::FAILURE
        }
    }
}

#[cfg(not(feature = "mutants"))]
const WITHOUT: &str = "mutants are compiled only with: cargo run --release -p pontoon-sim --features mutants";

#[cfg(not(feature = "mutants"))]
fn put_back(options: &Options) -> Result<(), String> {
    options.mutant.as_ref().map_or(Ok(()), |_| Err(WITHOUT.into()))
}

#[cfg(not(feature = "mutants"))]
fn hunt_mutants(_: &Options) -> ExitCode {
    eprintln!("{WITHOUT}");
    ExitCode::from(2)
}
