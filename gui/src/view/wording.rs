//! The libraries' advice in the app's words. It names flags, also in stored results; the app has
//! controls instead.

/// What the libraries write, and what the app shows.
const CONTROLS: [(&str, &str); 29] = [
    ("Use --genes all to include that", "Tick more under “May change” to include that"),
    ("use --from istio", "choose the settings “istio” in Model"),
    ("use --from full", "choose the settings “full” in Model"),
    ("(--trials ", "(Trials: "),
    ("--trials: a budget", "A budget"),
    ("or another --objective", "or another goal under “Improve”"),
    (
        "name another --objective, such as error_rate",
        "tick another goal under “Improve”, such as the error rate",
    ),
    ("; or use --allow-duplicate-writes", ""),
    ("; --full-size does without them", ""),
    ("state --sampling", "set “Requests that were traced”"),
    ("--sampling states", "“Requests that were traced” states"),
    ("state --backend", "import in a terminal with --backend"),
    ("state --clients", "set “Users of a closed load”"),
    ("state --patience", "click the clients and set their deadline"),
    ("export without --patch", "press “Fragment only”"),
    ("add --patch", "drop them on Export"),
    ("to --patch", "to the files to patch"),
    ("name it with --patch too", "add it to the files to patch"),
    ("choose one, as with --namespace ", "import only the files of one, such as "),
    (", or choose another folder with --out", ""),
    (", which --json lists", ""),
    ("choose another folder with --out", "move that folder away"),
    ("choose another --out", "move that folder away"),
    ("--resume continues", "“Continue optimization” continues"),
    ("--fresh starts again", "“Search again” starts again"),
    ("--no-stress or", "the stress test or"),
    ("--seed, --trials, other flags", "seed, trials, other choices"),
    (
        "repeat the search's `hms evolve` command with --fresh",
        "open its model, and optimize it again",
    ),
    ("again with --fresh and another --out", "again after moving that folder away"),
];

/// A text of the libraries, with the app's controls in place of flags.
pub fn in_app(text: &str) -> String {
    // All that follows is about flags.
    let mut text = text.split(" To end sooner, ").next().unwrap_or(text).to_owned();
    if text.contains("--") {
        for (flag, control) in CONTROLS {
            text = text.replace(flag, control);
        }
    }
    text
}
