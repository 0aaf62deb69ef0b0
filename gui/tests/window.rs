//! The real program in a real window, on a display that exists in memory only: it runs a scenario,
//! shows the result, takes its own picture, and ends.

use std::collections::BTreeMap;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use eframe::{App as _, Storage};
use hms_gui::app::{App, Options};

const SCENARIO: &str = include_str!("small.toml");

/// A display of its own, ended with the test.
struct Display {
    server: Child,
    name: String,
}

impl Drop for Display {
    fn drop(&mut self) {
        let _ = self.server.kill();
        let _ = self.server.wait();
    }
}

/// Starts an X server that draws into memory; it chooses a free number itself and tells it.
fn display() -> Option<Display> {
    display_with(&[])
}

fn display_with(more: &[&str]) -> Option<Display> {
    use std::io::Read;
    let arguments = ["-displayfd", "1", "-screen", "0", "1400x900x24", "-nolisten", "tcp"];
    let mut server = Command::new("Xvfb")
        .args(arguments)
        .args(more)
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .ok()?;
    let mut number = Vec::new();
    let mut out = server.stdout.take()?;
    let mut byte = [0];
    while out.read(&mut byte).ok()? == 1 && byte[0] != b'\n' {
        number.push(byte[0]);
    }
    let name = format!(":{}", String::from_utf8(number).ok()?.trim());
    if name.len() < 2 {
        let _ = server.kill();
        return None;
    }
    Some(Display { server, name })
}

#[test]
#[ignore = "needs Xvfb"]
fn w3_the_program_runs_a_scenario_and_its_window_shows_the_result() {
    let display = display().expect("Xvfb starts");
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().to_owned();
    let scenario = path.join("small.toml");
    let picture = path.join("window.png");
    std::fs::write(&scenario, SCENARIO).unwrap();
    let mut program = Command::new(env!("CARGO_BIN_EXE_hms-gui"))
        .arg(&scenario)
        .args(["--run", "--tab", "figures", "--screenshot"])
        .arg(&picture)
        .env("DISPLAY", &display.name)
        .env_remove("WAYLAND_DISPLAY")
        .env("LIBGL_ALWAYS_SOFTWARE", "1")
        .env("HOME", &path)
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let began = Instant::now();
    let ended = loop {
        if let Some(ended) = program.try_wait().unwrap() {
            break ended;
        }
        if began.elapsed() > Duration::from_secs(180) {
            program.kill().unwrap();
            panic!("the window was not done in three minutes");
        }
        std::thread::sleep(Duration::from_millis(20));
    };
    let mut stderr = String::new();
    std::io::Read::read_to_string(&mut program.stderr.take().unwrap(), &mut stderr).unwrap();
    assert!(ended.success(), "{ended}: {stderr}");
    let image = image::open(&picture).unwrap().into_rgb8();
    assert!(
        image.width() >= 1_000 && image.height() >= 600,
        "{} x {}",
        image.width(),
        image.height()
    );
    let mut colors = std::collections::BTreeSet::new();
    image.pixels().for_each(|pixel| {
        colors.insert(pixel.0);
    });
    assert!(colors.len() > 200, "a window of {} colours shows nothing", colors.len());
}

/// Starts the program, waits for its end, and gives whether it went well and what it said.
fn ended(program: &mut Command) -> (bool, String) {
    let mut program =
        program.stderr(Stdio::piped()).stdout(Stdio::null()).spawn().expect("a step of the test");
    let began = Instant::now();
    let ended = loop {
        if let Some(ended) = program.try_wait().expect("a step of the test") {
            break ended;
        }
        if began.elapsed() > Duration::from_secs(60) {
            program.kill().expect("a step of the test");
            panic!("it neither ended nor said anything");
        }
        std::thread::sleep(Duration::from_millis(20));
    };
    let mut stderr = String::new();
    std::io::Read::read_to_string(
        &mut program.stderr.take().expect("a step of the test"),
        &mut stderr,
    )
    .expect("a step of the test");
    (ended.success(), stderr)
}

#[test]
fn without_a_display_the_program_says_what_it_needs() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().to_owned();
    let mut program = Command::new(env!("CARGO_BIN_EXE_hms-gui"));
    program
        .env_remove("DISPLAY")
        .env_remove("WAYLAND_DISPLAY")
        .env_remove("WAYLAND_SOCKET")
        .env("HOME", &path);
    let (well, stderr) = ended(&mut program);
    assert!(!well);
    assert!(
        stderr.contains("no window can be opened") && stderr.contains("apt-get install"),
        "{stderr}"
    );
}

#[test]
#[ignore = "needs Xvfb"]
fn without_opengl_the_program_says_what_it_needs() {
    let display = display_with(&["-extension", "GLX"]).expect("Xvfb starts");
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().to_owned();
    let mut program = Command::new(env!("CARGO_BIN_EXE_hms-gui"));
    program
        .env("DISPLAY", &display.name)
        .env_remove("WAYLAND_DISPLAY")
        .env("HOME", &path)
        .env("__EGL_VENDOR_LIBRARY_FILENAMES", path.join("no-such-vendor.json"))
        .env("LIBGL_DRIVERS_PATH", &path);
    let (well, stderr) = ended(&mut program);
    assert!(!well);
    assert!(stderr.contains("no window can be opened") && stderr.contains("OpenGL"), "{stderr}");
}

#[test]
#[ignore = "needs Xvfb, xdotool and xclip"]
fn another_program_reads_what_the_window_has_copied() {
    let display = display().expect("Xvfb starts");
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().to_owned();
    let scenario = path.join("small.toml");
    std::fs::write(&scenario, SCENARIO).unwrap();
    let on_display = |program: &str, arguments: &[&str]| {
        let mut command = Command::new(program);
        command.args(arguments).current_dir(&path).env("DISPLAY", &display.name).env("HOME", &path);
        command
            .env("LIBGL_ALWAYS_SOFTWARE", "1")
            .env_remove("WAYLAND_DISPLAY")
            .env_remove("XDG_DATA_HOME");
        command
    };
    let mut program =
        on_display(env!("CARGO_BIN_EXE_hms-gui"), &["small.toml", "--run"]).spawn().unwrap();
    let began = Instant::now();
    let mut clipboard = Vec::new();
    // Until the window is there and the run has ended, the palette has no such entry.
    while clipboard.is_empty() && began.elapsed() < Duration::from_secs(180) {
        let focus = ["search", "--name", "HMS workbench", "windowfocus"];
        for keys in [
            &focus[..],
            &["key", "Escape"],
            &["key", "ctrl+k"],
            &["type", "copy"],
            &["key", "Return"],
        ] {
            on_display("xdotool", keys).output().unwrap();
            std::thread::sleep(Duration::from_millis(500));
        }
        clipboard =
            on_display("xclip", &["-out", "-selection", "clipboard"]).output().unwrap().stdout;
    }
    program.kill().unwrap();
    program.wait().unwrap();
    assert_eq!(String::from_utf8_lossy(&clipboard), "hms run small.toml --seed 1");
}

/// What eframe keeps in a file.
#[derive(Default)]
struct Drawer(BTreeMap<String, String>);

impl Storage for Drawer {
    fn get_string(&self, key: &str) -> Option<String> {
        self.0.get(key).cloned()
    }

    fn set_string(&mut self, key: &str, value: String) {
        self.0.insert(key.to_owned(), value);
    }

    fn remove_string(&mut self, key: &str) {
        self.0.remove(key);
    }

    fn flush(&mut self) {}
}

#[test]
fn the_storage_of_the_window_keeps_the_settings() {
    let mut app = App::new(Options::default());
    app.view.drafts.seed = 77;
    let mut drawer = Drawer::default();
    app.save(&mut drawer);
    assert_eq!(App::restored(Options::default(), Some(&drawer)).view.drafts.seed, 77);
}
