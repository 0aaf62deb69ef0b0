//! `hms-gui`: the desktop app.

fn main() -> std::process::ExitCode {
    hms_gui::program::main()
}
