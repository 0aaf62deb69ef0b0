//! Every tab of a run in both themes, in windows of three sizes: what is drawn has the theme's ground, and
//! text that stands out from it.
//!
//! With `HMS_PICTURES=DIR` the pictures are written there as well, to be looked at.

use crate::command::Command;
use crate::view::page::Tab;
use egui::{Visuals, vec2};
use image::RgbaImage;

use crate::ui::bench::{Bench, ran, until};

const SIZES: [(f32, f32); 3] = [(1280.0, 720.0), (1600.0, 1000.0), (2560.0, 1440.0)];

/// Shares of the pixels that have the colour of the ground, and that stand out from it as text
/// does.
fn measured(picture: &RgbaImage, ground: egui::Color32) -> (f64, f64) {
    let [red, green, blue, _] = ground.to_array();
    let mut near = 0_u32;
    let mut far = 0_u32;
    // Iterators would take minutes here, because tests are not optimized.
    let mut pixels = picture.as_raw().as_slice();
    while let [r, g, b, _, rest @ ..] = pixels {
        match (r.abs_diff(red), g.abs_diff(green), b.abs_diff(blue)) {
            (..=20, ..=20, ..=20) => near += 1,
            (..90, ..90, ..90) => {}
            _ => far += 1,
        }
        pixels = rest;
    }
    let all = f64::from(picture.width() * picture.height());
    (f64::from(near) / all, f64::from(far) / all)
}

fn look(bench: &mut Bench, name: &str, visuals: &Visuals) {
    let picture = bench.render().expect("there is a renderer");
    if let Some(folder) = std::env::var_os("HMS_PICTURES") {
        let folder = std::path::PathBuf::from(folder);
        std::fs::create_dir_all(&folder).expect("the folder for pictures can be made");
        picture
            .save(folder.join(format!("{name}.png")))
            .expect("the folder for pictures can be written");
    }
    let (ground, text) = measured(&picture, visuals.panel_fill);
    assert!(
        ground > 0.35,
        "{name}: {:.0} % of the window have the ground of the theme",
        ground * 100.0
    );
    assert!(text > 0.002, "{name}: {:.2} % of the window stand out from it", text * 100.0);
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn every_tab_has_the_ground_of_its_theme_at_every_size() {
    let mut bench = ran(Tab::Hosts);
    bench.state_mut().want(Command::Seek(hms_machine::Instant::from_nanos(6_000_000_000)));
    for (theme, visuals) in [("dark", Visuals::dark()), ("light", Visuals::light())] {
        for (width, height) in SIZES {
            bench.set_size(vec2(width, height));
            for tab in [Tab::Hosts, Tab::Timeline, Tab::Figures, Tab::Scorecard, Tab::Metrics] {
                bench.state_mut().want(Command::ShowTab(tab));
                bench.run_steps(4);
                until(&mut bench, "rest", |app| !app.is_busy());
                look(
                    &mut bench,
                    &format!("{tab:?}-{theme}-{width}x{height}").to_lowercase(),
                    &visuals,
                );
            }
        }
        bench.state_mut().want(Command::ToggleTheme);
    }
}
