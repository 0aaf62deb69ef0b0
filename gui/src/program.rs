//! The program `hms-gui`: its command line and its window.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;
use clap::builder::{PossibleValuesParser, TypedValueParser};

use crate::app::{App, Options};
use crate::view::page::Tab;

/// The desktop app of HMS: model a system, simulate it, optimize its settings and export them.
#[derive(Debug, Parser)]
#[command(name = "hms-gui", version)]
struct Arguments {
    /// Scenarios, stacks and results folders to open; traces and settings to import
    #[arg(value_name = "PATH")]
    open: Vec<PathBuf>,
    /// Run the scenario at once
    #[arg(long)]
    run: bool,
    /// Measure the scorecard at once
    #[arg(long, value_name = "SEEDS")]
    measure: Option<u64>,
    /// Show a tab of Simulate
    #[arg(long, ignore_case = true, value_parser = tabs())]
    tab: Option<Tab>,
    /// With --run and --screenshot: take the picture while the run is about there
    #[arg(long, value_name = "SECONDS")]
    watch: Option<f64>,
    /// Look at an incident, from 0
    #[arg(long, value_name = "NUMBER")]
    incident: Option<usize>,
    /// Light theme
    #[arg(long)]
    light: bool,
    /// Folder for imported models and the results of searches; default: results
    #[arg(long, value_name = "DIR")]
    results: Option<PathBuf>,
    /// Files that are saved go into this folder, without a dialog
    #[arg(long, value_name = "DIR")]
    exports: Option<PathBuf>,
    /// When all work is done, write a PNG of the window and end
    #[arg(long, value_name = "FILE")]
    screenshot: Option<PathBuf>,
}

/// Runs the program.
pub fn main() -> ExitCode {
    let Arguments { open, run, measure, tab, watch, incident, light, results, exports, screenshot } =
        Arguments::parse();
    let built_in = eframe::storage_dir("hms-gui").map(|folder| folder.join("built-in"));
    let options = Options {
        open,
        run,
        measure,
        tab,
        screenshot,
        watch,
        incident,
        light,
        results,
        exports,
        built_in,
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

/// A tab by its title, with hyphens for spaces.
fn tabs() -> impl TypedValueParser<Value = Tab> {
    let name = |tab: &Tab| tab.title().replace(' ', "-").to_lowercase();
    PossibleValuesParser::new(Tab::all().map(|tab| name(&tab))).map(move |given| {
        Tab::all().find(|tab| name(tab) == given.to_lowercase()).expect("it is a possible value")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(arguments: &[&str]) -> Result<Arguments, String> {
        Arguments::try_parse_from([&["hms-gui"], arguments].concat())
            .map_err(|error| error.to_string())
    }

    #[test]
    fn paths_and_options_are_read() {
        let options =
            read(&["a.toml", "--run", "--tab", "Figures", "results/x", "--screenshot", "s.png"])
                .unwrap();
        assert_eq!(options.open, [PathBuf::from("a.toml"), "results/x".into()]);
        assert!(options.run && options.tab == Some(Tab::Figures) && options.screenshot.is_some());
    }

    #[test]
    fn a_tab_is_named_by_its_title() {
        assert_eq!(read(&["--tab", "one-fault"]).unwrap().tab, Some(Tab::OneFault));
    }

    #[test]
    fn what_is_unknown_is_named() {
        assert!(read(&["--fast"]).unwrap_err().contains("--fast"));
        assert!(read(&["--tab", "kitchen"]).unwrap_err().contains("kitchen"));
        assert!(read(&["--screenshot"]).unwrap_err().contains("a value is required"));
    }
}
