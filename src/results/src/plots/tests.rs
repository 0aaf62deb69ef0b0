use super::*;
use crate::fixture;

fn run() -> Run {
    let inputs = fixture::inputs(1);
    Run::of(&inputs, &fixture::run(&inputs))
}

#[test]
fn the_same_run_gives_the_same_bytes() {
    let (first, second) = (run(), run());
    for kind in Kind::ALL {
        for format in Format::ALL {
            assert_eq!(
                draw(kind, format, Tone::Light, &first),
                draw(kind, format, Tone::Light, &second),
                "{kind:?} {format:?}"
            );
        }
    }
}

#[test]
fn a_picture_from_a_folder_is_that_of_the_outcome() {
    let place = tempfile::tempdir().unwrap();
    let folder = place.path().join("a");
    let inputs = fixture::inputs(1);
    let outcome = fixture::run(&inputs);
    crate::write(&folder, &inputs, &outcome, &crate::Build::default()).unwrap();
    let read = Run::read(&crate::read(&folder).unwrap()).unwrap();
    assert_eq!(read, Run::of(&inputs, &outcome));
}

#[test]
fn every_picture_says_what_it_shows() {
    let run = run();
    for (kind, words) in [
        (
            Kind::Timeline,
            &[
                "partition",
                "agent crash",
                "detected",
                "simulated time (s)",
                "completed requests per second",
            ][..],
        ),
        (Kind::Goodput, &["success rate, %", "99th percentile", "fault active", "momentary fault"]),
        (Kind::Latency, &["within that time", "beyond that time", "users: succeeded", "p99.9"]),
    ] {
        let svg = String::from_utf8(draw(kind, Format::Svg, Tone::Light, &run)).unwrap();
        assert!(
            svg.starts_with("<svg width=\"1200\" height=\"") && svg.contains("small: "),
            "{kind:?}"
        );
        for word in words {
            assert!(svg.contains(word), "{kind:?} lacks {word}");
        }
    }
}

#[test]
fn names_stay_text_in_pictures() {
    let faults = run()
        .faults
        .into_iter()
        .map(|fault| Fault { victims: "</text><script>\u{7}".to_owned(), ..fault })
        .collect();
    let run = Run { scenario: "<b>a & b</b>\u{1b}\u{202e}".to_owned(), faults, ..run() };
    for kind in Kind::ALL {
        let svg = String::from_utf8(draw(kind, Format::Svg, Tone::Light, &run)).unwrap();
        assert!(svg.contains("&lt;b&gt;a &amp; b&lt;/b&gt;\u{fffd}\u{fffd}"), "{kind:?}");
        assert!(
            !svg.contains("<script>")
                && !svg.contains(|letter: char| letter.is_control() && letter != '\n'),
            "{kind:?}"
        );
    }
}

#[test]
fn a_pdf_without_a_title_does_not_name_the_bold_font_that_it_lacks() {
    let untitled = Appearance { title: Some(String::new()), ..Appearance::default() };
    let pdf = draw(Kind::Goodput, Format::Pdf, untitled, &run());

    let text = String::from_utf8_lossy(&pdf);
    assert_eq!(text.matches("/FontFile2").count(), 1);
    assert!(!text.contains("/DejaVuSans-Bold"));
}

#[test]
fn a_png_is_1200_pixels_wide() {
    let png = draw(Kind::Latency, Format::Png, Tone::Dark, &run());
    assert_eq!(&png[1..4], b"PNG");
    assert_eq!(png[16..20], 1_200u32.to_be_bytes());
}

#[test]
fn a_run_without_faults_and_requests_has_pictures_that_say_so() {
    let empty = Run {
        faults: Vec::new(),
        intervals: Vec::new(),
        curves: Vec::new(),
        availability: None,
        ..run()
    };
    for kind in Kind::ALL {
        let svg = String::from_utf8(draw(kind, Format::Svg, Tone::Dark, &empty)).unwrap();
        let absent =
            if kind == Kind::Control { "controller was called" } else { "requests completed" };
        assert!(svg.contains(&format!("no {absent} in this run")), "{kind:?}");
    }
}

#[test]
fn faults_of_a_kind_share_a_lane_where_there_are_many() {
    let mut run = run();
    run.faults = (0..40)
        .map(|index| Fault {
            start: f64::from(index) / 3.0,
            ..run.faults[(index % 2) as usize].clone()
        })
        .collect();
    let svg = String::from_utf8(draw(Kind::Timeline, Format::Svg, Tone::Light, &run)).unwrap();
    assert_eq!(svg.matches("× 20").count(), 2);
}

#[test]
fn folding_a_series_keeps_its_requests() {
    let run = run();
    let requests = |intervals: &[Interval]| intervals.iter().map(|step| step.ended()).sum::<f64>();
    let folded = run.folded(7);
    assert!(folded.len() <= 7 && requests(&folded) == requests(&run.intervals));
    assert_eq!(folded.last().unwrap().to, run.intervals.last().unwrap().to);
}

#[test]
fn a_fault_that_has_a_name_is_called_by_it() {
    let named = fixture::SCENARIO
        .replace("kind = \"partition\"", "kind = \"partition\"\nname = \"cable_cut\"");
    let inputs = fixture::inputs_of(&named, 1);
    let run = Run::of(&inputs, &fixture::run(&inputs));
    let svg = String::from_utf8(draw(Kind::Timeline, Format::Svg, Tone::Light, &run)).unwrap();
    assert!(svg.contains("cable_cut") && svg.contains("agent crash"));
}

#[test]
fn a_learning_curve_has_its_control_and_is_not_smoothed_across_a_change() {
    let inputs = fixture::inputs(1);
    let mut run =
        Run { faults: Vec::new(), warmup: 0.0, ..Run::of(&inputs, &fixture::run(&inputs)) };
    let middle = run.intervals[run.intervals.len() / 2].to;
    for interval in &mut run.intervals {
        let failed = f64::from(interval.to <= middle);
        (interval.failed, interval.succeeded, interval.degraded) = (failed, 1.0 - failed, 0.0);
    }
    let is_sharp = |run: &Run| {
        run.learning_curve().rates.iter().all(|(_, rate)| *rate == 0.0 || *rate > 99.999)
    };
    assert!(!is_sharp(&run));
    let (state, reason) = ("finished".to_owned(), String::new());
    run.changes.push(Change { at: middle, is_learned: true, state, reason, applied: Some(middle) });
    assert!(is_sharp(&run));

    let mut trial = inputs.trial();
    run.add_control(&trial);
    assert!(run.control.is_empty(), "it has no optimizer");
    trial.stack.optimizer.enabled = true;
    run.add_control(&trial);
    let svg = String::from_utf8(draw(Kind::Learning, Format::Svg, Tone::Light, &run)).unwrap();
    assert!(!run.learning_curve().control.is_empty() && svg.contains("same seed without it"));
}
