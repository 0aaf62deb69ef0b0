//! `hms evolve CAMPAIGN` for a campaign that compares algorithms.

use hms_inputs::shell::quoted;
use hms_lab::evolve::scenario::{Event, compare_algorithms};
use hms_search::{Phase, REPORT, SearchPlan, SearchProgress};

use super::scenario::{prepare, table};
use super::{Arguments, reject_flags};
use crate::failure::Failure;
use crate::progress::CountBar;
use crate::style::{Style, paint};
use crate::time_limit::TimeLimit;
use crate::{interrupt, output};

pub(super) fn run(
    arguments: &Arguments,
    plan: &SearchPlan,
    searches: u64,
    introduction: &str,
) -> Result<(), Failure> {
    let flags = [
        ("--analyze", arguments.analyze),
        ("--baselines", arguments.baselines),
        ("--pilot", arguments.pilot),
        ("--warm-start", arguments.warm_start.is_some()),
        ("--minutes", TimeLimit::new(&arguments.time).deadline().is_some()),
    ];
    reject_flags(
        &flags,
        "is for a single search, and this campaign lists `algorithms`: leave it out",
    )?;
    let (options, _) = prepare(arguments, TimeLimit::new(&arguments.time))?;
    output::hint(introduction);
    let bar = CountBar::new("searches", searches, arguments.quiet);
    let announce = |event| match event {
        Event::Phase(SearchProgress { phase: Phase::Planned(cost), .. }) => {
            output::hint(&cost.text)
        }
        Event::SetAside(path) => output::set_aside(&path),
        _ => {}
    };
    let ranking =
        compare_algorithms(plan, &options, &announce, &|| bar.count(), &interrupt::is_requested)?;
    drop(bar);
    if arguments.json {
        return output::print_json(&serde_json::json!(ranking));
    }
    output::print(&format!(
        "{}\n\n{}\n{}",
        paint(Style::Strong, &ranking.headline()),
        table(&ranking.table()),
        output::wrapped("", &ranking.notes().join(" "))
    ))?;
    output::next(
        &format!("The report with its plots is {}.", ranking.out.join(REPORT).display()),
        &[format!("hms plot {} --format png", quoted(&ranking.out))],
    );
    Ok(())
}
