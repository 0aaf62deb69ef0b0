//! The program `hms-gui`: its command line and its window.

use std::process::ExitCode;

use crate::app::{App, Options};
use crate::view::page::Tab;

const HELP: &str = "\
The desktop app of HMS: model a system, simulate it, optimize its settings and export them.

Usage: hms-gui [OPTIONS] [PATH]...

Arguments:
  [PATH]...  Scenarios, stacks and results folders to open; traces and settings to import

Options:
      --run              Run the scenario at once
      --measure SEEDS    Measure the scorecard at once
      --tab TAB          Show a tab of Simulate: services, hosts, timeline, one-fault, learning,
                         figures, scorecard, metrics, risks, policy
      --watch SECONDS    With --run and --screenshot: take the picture while the run is about there
      --incident NUMBER  Look at an incident, from 0
      --light            Light theme
      --results DIR      Folder for imported models and the results of searches; default: results
      --exports DIR      Files that are saved go into this folder, without a dialog
      --screenshot FILE  When all work is done, write a PNG of the window and end
  -h, --help             Print help
  -V, --version          Print version";

/// Runs the program.
pub fn main() -> ExitCode {
    let options = match read_arguments(std::env::args().skip(1)) {
        Ok(Some(options)) => Options {
            built_in: eframe::storage_dir("hms-gui").map(|folder| folder.join("built-in")),
            ..options
        },
        Ok(None) => return ExitCode::SUCCESS,
        Err(problem) => {
            eprintln!("hms-gui: {problem}\n\n{HELP}");
            return ExitCode::from(2);
        }
    };
    let viewport = egui::ViewportBuilder::default()
        .with_title("HMS workbench")
        .with_app_id("hms-gui")
        .with_inner_size([1400.0, 900.0])
        .with_drag_and_drop(true);
    let native = eframe::NativeOptions {
        viewport,
        renderer: eframe::Renderer::Glow,
        ..eframe::NativeOptions::default()
    };
    let started = eframe::run_native(
        "hms-gui",
        native,
        Box::new(|context| Ok(Box::new(App::restored(options, context.storage)))),
    );
    match started {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!(
                "hms-gui: no window can be opened: {error}\nIt needs a display (DISPLAY or \
                 WAYLAND_DISPLAY) and OpenGL 2.1 or later. On Debian: apt-get install libgl1 \
                 libegl1 libgl1-mesa-dri libx11-6 libx11-xcb1 libxcursor1 libxi6 \
                 libxkbcommon-x11-0; without a graphics card set LIBGL_ALWAYS_SOFTWARE=1. The \
                 command `hms` does the same work without a window."
            );
            ExitCode::FAILURE
        }
    }
}

/// The options of the command line; none if it only asked for information.
fn read_arguments(mut arguments: impl Iterator<Item = String>) -> Result<Option<Options>, String> {
    let mut options = Options::default();
    while let Some(argument) = arguments.next() {
        let mut value = |of: &str| arguments.next().ok_or_else(|| format!("{of} needs a value"));
        match argument.as_str() {
            "-h" | "--help" => {
                println!("{HELP}");
                return Ok(None);
            }
            "-V" | "--version" => {
                println!("hms-gui {}", env!("CARGO_PKG_VERSION"));
                return Ok(None);
            }
            "--run" => options.run = true,
            "--light" => options.light = true,
            "--tab" | "--panel" => options.tab = tab(&value(&argument)?)?,
            "--measure" => {
                let seeds = value("--measure")?;
                options.measure =
                    Some(seeds.parse().map_err(|_| format!("`{seeds}` is not a number of seeds"))?);
            }
            "--results" => options.results = Some(value("--results")?.into()),
            "--exports" => options.exports = Some(value("--exports")?.into()),
            "--screenshot" => options.screenshot = Some(value("--screenshot")?.into()),
            "--watch" => {
                let seconds = value("--watch")?;
                options.watch = Some(
                    seconds
                        .parse()
                        .map_err(|_| format!("`{seconds}` is not a number of seconds"))?,
                );
            }
            "--incident" => {
                let number = value("--incident")?;
                options.incident = Some(
                    number
                        .parse()
                        .map_err(|_| format!("`{number}` is not a number of an incident"))?,
                );
            }
            unknown if unknown.starts_with('-') => return Err(format!("unknown option {unknown}")),
            path => options.open.push(path.into()),
        }
    }
    Ok(Some(options))
}

/// The tab of this name, or the one that has replaced a panel of release 0.6.
fn tab(name: &str) -> Result<Option<Tab>, String> {
    let tab = match name.to_lowercase().as_str() {
        // A scenario opens on the page Model anyway.
        "launch" => return Ok(None),
        "compare" => Some(Tab::Services),
        "live" | "travel" => Some(Tab::Hosts),
        "history" => Some(Tab::Timeline),
        "recovery" => Some(Tab::Figures),
        name => Tab::all().find(|tab| tab.title().replace(' ', "-").eq_ignore_ascii_case(name)),
    };
    tab.map(Some).ok_or_else(|| format!("there is no tab `{name}`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(arguments: &[&str]) -> Result<Option<Options>, String> {
        read_arguments(arguments.iter().map(|argument| (*argument).to_owned()))
    }

    #[test]
    fn paths_and_options_are_read() {
        let options =
            read(&["a.toml", "--run", "--panel", "recovery", "results/x", "--screenshot", "s.png"])
                .unwrap()
                .unwrap();
        assert_eq!(options.open, [std::path::PathBuf::from("a.toml"), "results/x".into()]);
        assert!(options.run && options.tab == Some(Tab::Figures) && options.screenshot.is_some());
    }

    #[test]
    fn a_tab_is_named_by_its_title() {
        assert_eq!(read(&["--tab", "one-fault"]).unwrap().unwrap().tab, Some(Tab::OneFault));
    }

    #[test]
    fn what_is_unknown_is_named() {
        assert!(read(&["--fast"]).unwrap_err().contains("--fast"));
        assert!(read(&["--panel", "kitchen"]).unwrap_err().contains("kitchen"));
        assert!(read(&["--screenshot"]).unwrap_err().contains("needs a value"));
    }
}
