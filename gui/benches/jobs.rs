//! How long a user of the app waits for each main feature. `features.py` in
//! `experiments/testbeds/generated` starts this in a folder with its inputs, and compares the times
//! with those of the command and of Python.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use egui::mutex::Mutex;
use hms_gui::app::{App, Options};
use hms_gui::command::{Command, ExperimentAction};
use hms_gui::view::View;
use hms_gui::view::page::{Page, Tab};

/// The least time between two frames.
const FRAME: Duration = Duration::from_millis(16);

struct Window {
    app: App,
    context: egui::Context,
    opened: Instant,
    /// When the app wants its next frame.
    due: Arc<Mutex<Option<Instant>>>,
}

impl Window {
    fn new() -> Window {
        let options = Options { results: Some(PathBuf::from("app")), ..Options::default() };
        let context = egui::Context::default();
        let due = Arc::new(Mutex::new(None));
        let wanted = Arc::clone(&due);
        context.set_request_repaint_callback(move |request| {
            let mut wanted = wanted.lock();
            *wanted = Instant::now().checked_add(request.delay).into_iter().chain(*wanted).min();
        });
        Window { app: App::new(options), context, opened: Instant::now(), due }
    }

    /// Gives a command, and draws frames until all its work is done. Returns the seconds.
    fn wait_for(&mut self, command: Command) -> f64 {
        let began = Instant::now();
        self.app.want(command);
        // The end of one job may start the next.
        let mut calm_frames = 0;
        while calm_frames < 3 {
            self.draw();
            let drafts = &self.app.view.drafts;
            if self.app.is_busy() || drafts.checked != Some(drafts.revision) {
                calm_frames = 0;
                self.wait_until_due();
            } else {
                calm_frames += 1;
            }
        }
        began.elapsed().as_secs_f64()
    }

    /// A window is drawn only when the app asks for it.
    fn wait_until_due(&self) {
        std::thread::sleep(FRAME);
        while self.due.lock().take_if(|due| *due <= Instant::now()).is_none() {
            std::thread::sleep(FRAME);
        }
    }

    fn draw(&mut self) {
        let window = egui::Rect::from_min_size(egui::Pos2::ZERO, egui::vec2(1_280.0, 720.0));
        let time = Some(self.opened.elapsed().as_secs_f64());
        let input = egui::RawInput { screen_rect: Some(window), time, ..egui::RawInput::default() };
        let mut output = self.context.run_ui(input, |ui| self.app.frame(ui));
        // There is no graphics card to hand them to.
        output.textures_delta.clear();
        self.context.tessellate(output.shapes, output.pixels_per_point);
    }

    /// Prints the time of a feature, which must have left what `is_there` looks for.
    fn time(&mut self, feature: &str, command: Command, is_there: fn(&View) -> bool) {
        let seconds = self.wait_for(command);
        assert!(is_there(&self.app.view), "{feature}: {:?}", self.app.view.messages);
        println!("{feature} {seconds}");
    }
}

fn main() {
    if !PathBuf::from("spans.csv").exists() {
        return println!("This folder has no inputs: run features.py.");
    }
    let mut window = Window::new();
    window.draw();

    let files = vec!["spans.csv".into(), "k8s".into()];
    window.time("import", Command::Drop(files), |view| view.drafts.is_ready());
    window.time("run", Command::Go(Page::Simulate), |view| view.run().is_some());
    let is_reviewed = |view: &View| matches!(view.risks.outcome, Some(Ok(_)));
    window.time("risks", Command::ShowTab(Tab::Risks), is_reviewed);
    window.time("review", Command::Review(vec!["changed".into()]), is_reviewed);

    window.wait_for(Command::Go(Page::Optimize));
    let has_ended =
        |view: &View| view.optimization.as_ref().is_some_and(|search| search.outcome.is_some());
    window.time("search", Command::Optimize, has_ended);
    window.time("export", Command::Go(Page::Export), |view| view.exported.is_some());

    window.wait_for(Command::Open("sweep.toml".into()));
    let run = Command::Experiment(ExperimentAction::Run);
    window
        .time("sweep", run, |view| view.experiments.sweep().is_some_and(|sweep| sweep.is_complete));

    window.time("charts", Command::Open("command/search".into()), has_ended);
}
