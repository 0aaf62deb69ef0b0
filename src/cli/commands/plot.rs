//! `hms plot`: pictures of a results folder.

use std::path::{Path, PathBuf};

use clap::ValueEnum;
use hms_inputs::files;
use hms_inputs::ledger::Ledger;
use hms_lab::campaign_charts::{Axes, ChartError, search_charts, sweep_charts_with};
use hms_lab::folders::FolderKind;
use hms_machine::format::counted;
use hms_results::plots::{self, Appearance, Format, Kind, Run, SIDES_MM, Tone, draw_chart};

use crate::failure::Failure;
use crate::{folders, output};

const EXAMPLES: &str = "\
Examples:
  hms plot latest                                       SVG files in `plots` of the newest run
  hms plot latest --kind timeline --out timeline.png    one picture, in the format of its name
  hms plot results/quickstart-1 --format png --theme dark --out pictures
  hms plot results/quickstart-timeouts                  of a sweep: its objectives over its axes
  hms plot results/detectors --x suspicion_mean --y mistake_recurrence --log y
  hms plot results/quickstart-evolved                   of a search: convergence, curves and recovery
  hms plot results/quickstart-evolved --format pdf --width 85 --title '' --rename 'your settings=default'

The same results give the same bytes on every machine, unless a PNG needs one of its fonts for a name.";

/// Plots incidents, goodput and latency as SVG, PNG or PDF.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// A folder of results of a run, a sweep or a search; `latest`: the newest run.
    #[arg(value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    folder: PathBuf,
    /// What to draw of a run.
    #[arg(long, value_enum, default_value_t = KindName::All)]
    kind: KindName,
    /// The format; default: that of the name after --out, or else svg.
    #[arg(long, value_enum)]
    format: Option<FormatName>,
    /// The output: a file that ends in .svg, .png or .pdf for one picture, otherwise a folder;
    /// default: `plots` within DIR.
    #[arg(long, value_name = "PATH", value_hint = clap::ValueHint::AnyPath)]
    out: Option<PathBuf>,
    /// Dark on light, or light on dark.
    #[arg(long, value_enum, default_value_t = Theme::Light)]
    theme: Theme,
    /// The title of each picture; an empty one leaves out the subtitle too.
    #[arg(long, hide_short_help = true, value_name = "TEXT")]
    title: Option<String>,
    /// Replaces words in legends, subtitles and the titles of axes; can be repeated.
    #[arg(long, hide_short_help = true, value_name = "OLD=NEW", value_parser = renaming)]
    rename: Vec<(String, String)>,
    /// Of a sweep or a search: the width in millimetres, such as 85 for one column; default: 150.
    #[arg(long, hide_short_help = true, value_name = "MM", value_parser = width)]
    width: Option<u32>,
    /// Of a sweep: the axis of its campaign, `case`, or the figure that goes across.
    #[arg(long, hide_short_help = true, value_name = "NAME")]
    x: Option<String>,
    /// Of a sweep: the figure that goes up, or a second axis for a heat map.
    #[arg(long, hide_short_help = true, value_name = "NAME")]
    y: Option<String>,
    /// Of a sweep: makes an axis logarithmic; can be repeated.
    #[arg(long, hide_short_help = true, value_enum, value_name = "AXIS", value_delimiter = ',')]
    log: Vec<AxisName>,
}

impl Arguments {
    fn axes(&self) -> Axes {
        let are_logarithmic = [AxisName::X, AxisName::Y].map(|axis| self.log.contains(&axis));
        Axes { across: self.x.clone(), up: self.y.clone(), are_logarithmic }
    }

    fn appearance(&self) -> Appearance {
        Appearance {
            tone: match self.theme {
                Theme::Light => Tone::Light,
                Theme::Dark => Tone::Dark,
            },
            title: self.title.clone(),
            renamed: self.rename.clone(),
            width_mm: self.width,
            height_mm: None,
        }
    }
}

/// The last `=` divides, since the names of a sweep's curves may have one.
fn renaming(text: &str) -> Result<(String, String), &'static str> {
    let (old, new) = text
        .rsplit_once('=')
        .filter(|(old, _)| !old.is_empty())
        .ok_or("write the old and the new words as OLD=NEW")?;
    Ok((old.to_owned(), new.to_owned()))
}

fn width(text: &str) -> Result<u32, String> {
    let width = text.parse().ok().filter(|width| SIDES_MM.contains(width));
    width.ok_or_else(|| {
        format!("give whole millimetres from {} to {}", SIDES_MM.start(), SIDES_MM.end())
    })
}

#[derive(Clone, Copy, Debug, PartialEq, ValueEnum)]
enum AxisName {
    X,
    Y,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum KindName {
    /// Each incident: fault, detection, recovery; goodput below
    Timeline,
    /// Succeeded and failed requests, availability and latency over time
    Goodput,
    /// Cumulative distribution of latencies, and its tail
    Latency,
    /// The error rate over time, with each change of the configuration and its reason
    Learning,
    /// Load, replicas, dimmer and latency, as a script's controller saw them
    Control,
    /// One file of each; the last two only if the run has something to show there
    All,
}

#[derive(Clone, Copy, Debug, PartialEq, ValueEnum)]
enum FormatName {
    /// Scalable, text stays text
    Svg,
    /// 1200 pixels wide, or with --width 16 per millimetre
    Png,
    /// Scalable, with its fonts
    Pdf,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Theme {
    Light,
    Dark,
}

/// Draws the pictures.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let results = folders::find(&arguments.folder)?;
    let folder_kind = FolderKind::of(&results);
    if folder_kind != FolderKind::Sweep && arguments.axes() != Axes::default() {
        return Err(Failure::Invalid(format!(
            "--x, --y and --log are for a sweep, and {} holds none: leave them out",
            results.display()
        )));
    }
    if folder_kind != FolderKind::Run {
        return of_campaign(arguments, &results, folder_kind);
    }
    if arguments.width.is_some() {
        return Err(Failure::Invalid(format!(
            "--width is for a sweep or a search, and {} holds a run: leave it out",
            results.display()
        )));
    }
    let stored = hms_results::read(&results)?;
    let mut run = Run::read(&stored)?;
    let kinds = match arguments.kind {
        KindName::Timeline => vec![Kind::Timeline],
        KindName::Goodput => vec![Kind::Goodput],
        KindName::Latency => vec![Kind::Latency],
        KindName::Learning => vec![Kind::Learning],
        KindName::Control => vec![Kind::Control],
        KindName::All => Kind::ALL.into_iter().filter(|kind| kind.suits(&run)).collect(),
    };

    // A live run has no control, and nor has one whose inputs this version does not accept.
    if kinds.contains(&Kind::Learning)
        && !stored.manifest().live
        && let Ok(inputs) = hms_results::replay::stored_inputs(&stored)
    {
        run.add_control(&inputs.trial());
    }

    let names: Vec<&str> = kinds.iter().map(|kind| kind.name()).collect();
    write_all(arguments, &results, &names, |position, format, appearance| {
        plots::draw(kinds[position], format, appearance, &run)
    })
}

/// Draws what a sweep or a search has found.
fn of_campaign(arguments: &Arguments, folder: &Path, kind: FolderKind) -> Result<(), Failure> {
    if !matches!(arguments.kind, KindName::All) {
        return Err(Failure::Invalid(format!(
            "--kind names pictures of a run, and {} holds a sweep or a search: leave --kind out",
            folder.display()
        )));
    }
    let title =
        folder.file_name().map_or_else(String::new, |name| name.to_string_lossy().into_owned());
    let charts = if kind == FolderKind::Sweep {
        kind.table(folder, "configurations")?;
        sweep_charts_with(folder, &arguments.axes()).map_err(|error| match error {
            ChartError::Sweep(error) => error.into(),
            ChartError::Axis(message) => Failure::Invalid(message),
        })?
    } else {
        if kind == FolderKind::Search {
            kind.table(folder, "generations")?;
        }
        search_charts(folder, &title).map_err(|error| Failure::Failed(error.to_string()))?
    };
    if charts.is_empty() {
        return Err(Failure::Failed(format!(
            "no run in {} has measured an objective: there is nothing to draw",
            folder.display()
        )));
    }

    let names: Vec<&str> = charts.iter().map(|(name, _)| name.as_str()).collect();
    write_all(arguments, folder, &names, |position, format, appearance| {
        draw_chart(&charts[position].1, format, appearance)
    })?;
    for (name, chart) in &charts {
        if !chart.remarks.is_empty() {
            output::message(&format!(
                "warning: {name} has {} with fewer runs or a lower bound: see the marks",
                counted(chart.remarks.len(), "point")
            ));
        }
    }
    Ok(())
}

/// Writes a picture for each name. `draw` gets its position among them.
fn write_all(
    arguments: &Arguments,
    results: &Path,
    names: &[&str],
    draw: impl Fn(usize, Format, Appearance) -> Vec<u8>,
) -> Result<(), Failure> {
    let (places, format) = places(arguments, results, names)?;

    // A misspelt word would leave the old one in a paper without a sign.
    for (old, _) in &arguments.rename {
        let renamed = vec![(old.clone(), format!("{old}?"))];
        let [plain, marked] =
            [Vec::new(), renamed].map(|renamed| Appearance { renamed, ..arguments.appearance() });
        let svg =
            |position, appearance: &Appearance| draw(position, Format::Svg, appearance.clone());
        if (0..names.len()).all(|position| svg(position, &plain) == svg(position, &marked)) {
            return Err(Failure::Invalid(format!(
                "--rename: no legend, subtitle or title of an axis has `{old}`: write it as in the picture"
            )));
        }
    }

    for (position, (name, path)) in names.iter().zip(places).enumerate() {
        write(arguments, name, &path, format, |format| {
            draw(position, format, arguments.appearance())
        })?;
    }
    Ok(())
}

/// Writes a picture, and warns of letters that it cannot show.
fn write(
    arguments: &Arguments,
    name: &str,
    path: &Path,
    format: Format,
    draw: impl Fn(Format) -> Vec<u8>,
) -> Result<(), Failure> {
    match (path.parent(), path.file_name()) {
        (Some(folder), Some(file)) if arguments.out.as_deref() != Some(path) => {
            let mut ledger = Ledger::of(folder);
            ledger.replace(Path::new(file), &draw(format))?;
            ledger.finish(&output::set_aside)?;
        }
        _ => files::replace(path, &draw(format))?,
    }
    output::hint(&format!("{name} is in {}", path.display()));

    if format != Format::Svg {
        let letters =
            plots::unreadable_letters(&String::from_utf8_lossy(&draw(Format::Svg)), format);
        if !letters.is_empty() {
            output::message(&format!(
                "warning: a {} cannot show {letters:.12} here: with --format svg they stay text",
                format.name().to_uppercase()
            ));
        }
    }
    Ok(())
}

/// A file for each picture, and their format.
fn places(
    arguments: &Arguments,
    results: &Path,
    names: &[&str],
) -> Result<(Vec<PathBuf>, Format), Failure> {
    let named = arguments.out.as_deref().and_then(format_of);
    let asked = arguments.format.map(|format| match format {
        FormatName::Svg => Format::Svg,
        FormatName::Png => Format::Png,
        FormatName::Pdf => Format::Pdf,
    });
    if let (Some(out), Some(named)) = (&arguments.out, named) {
        if names.len() > 1 {
            let problem = format!(
                "--out {} is one file, but --kind all makes {}",
                out.display(),
                names.len()
            );
            return Err(Failure::Invalid(format!(
                "{problem}: name a folder, or one picture: of a run with --kind, of a sweep with --y. \
                 The pictures of a search need a folder"
            )));
        }
        if let Some(asked) = asked.filter(|asked| *asked != named) {
            let problem =
                format!("--format {} disagrees with --out {}", asked.name(), out.display());
            return Err(Failure::Invalid(format!("{problem}: leave one of them out")));
        }
        return Ok((vec![out.clone()], named));
    }
    let format = asked.unwrap_or(Format::Svg);
    let folder = arguments.out.clone().unwrap_or_else(|| results.join("plots"));
    Ok((
        names.iter().map(|name| folder.join(format!("{name}.{}", format.name()))).collect(),
        format,
    ))
}

/// The format by the ending of a file's name.
pub(crate) fn format_of(path: &Path) -> Option<Format> {
    let ending = path.extension()?.to_str()?.to_ascii_lowercase();
    Format::named(&ending)
}
