//! The marks of a chart, as a frame has painted them and as an SVG file has them.

use egui::{Pos2, Rect, Shape, pos2};
use hms_results::plots::CURVE_COLORS;

/// What a picture has between its axes. Places are shares of these, from the top left.
#[derive(Debug, Default)]
pub(super) struct Ink {
    dots: Vec<Pos2>,
    /// The pieces of lines and bars.
    strokes: Vec<[Pos2; 2]>,
    /// The corners of bands and cells.
    corners: Vec<Pos2>,
}

impl Ink {
    /// What a frame has painted within some `axes`.
    pub(super) fn of_screen(shapes: impl Iterator<Item = Shape>, axes: Rect) -> Ink {
        let share = |at: Pos2| ((at - axes.min) / axes.size()).to_pos2();
        let mut ink = Ink::default();
        for shape in shapes {
            match shape {
                Shape::Circle(dot) => ink.dots.push(share(dot.center)),
                // The grid is one point wide.
                Shape::LineSegment { points, stroke } if stroke.width > 1.0 => {
                    ink.strokes.push(points.map(share));
                }
                Shape::Path(line) => {
                    ink.strokes.extend(line.points.array_windows().map(|ends| ends.map(share)));
                }
                // The screen clips the cells of a heat map.
                Shape::Mesh(mesh) => {
                    ink.corners.extend(mesh.vertices.iter().map(|at| share(axes.clamp(at.pos))));
                }
                _ => {}
            }
        }
        ink
    }

    /// What an SVG file has in the colours of data, or as cells if it `is_map`.
    pub(super) fn of_file(svg: &str, is_map: bool) -> Ink {
        let elements = |tag: &str| -> Vec<Element<'_>> {
            svg.lines().filter(|line| line.starts_with(&format!("<{tag} "))).map(Element).collect()
        };
        let mut ink = Ink::default();

        if is_map {
            // After the background come the cells, and then the 64 shades of the scale.
            let rectangles = elements("rect");
            let cells = &rectangles[1..rectangles.len() - 64];
            ink.corners = cells.iter().flat_map(Element::corners).collect();
            let axes = Rect::from_points(&ink.corners);
            ink.corners.iter_mut().for_each(|at| *at = ((*at - axes.min) / axes.size()).to_pos2());
            return ink;
        }

        let (lines, frame): (Vec<_>, Vec<_>) =
            elements("polyline").into_iter().partition(|line| line.is_data("stroke"));
        let axes = Rect::from_points(&frame.last().expect("it has a frame").points());
        let share = |at: Pos2| ((at - axes.min) / axes.size()).to_pos2();
        // The legend lies below.
        let is_within = |at: &Pos2| at.y < 1.01;

        for line in lines {
            let pieces = line.points();
            let pieces = pieces.array_windows().map(|ends| ends.map(share));
            ink.strokes.extend(pieces.filter(|[from, _]| is_within(from)));
        }
        let circles = elements("circle");
        ink.dots.extend(circles.iter().map(|dot| share(pos2(dot.number("cx"), dot.number("cy")))));
        for area in elements("polygon") {
            if area.number("opacity") < 1.0 {
                ink.corners.extend(area.points().into_iter().map(share));
            } else {
                ink.dots.push(share(Rect::from_points(&area.points()).center()));
            }
        }
        ink.dots.retain(is_within);
        ink
    }

    /// Asserts that this, the ink of a screen, is that of a `file`.
    pub(super) fn assert_is_in(&self, file: &Ink, name: &str) {
        assert_eq!(file.dots.len(), self.dots.len(), "{name}");
        assert_eq!(file.missing_in(self), None, "only in the file of {name}");
        assert_eq!(self.missing_in(file), None, "only on the screen of {name}");
    }

    pub(super) fn is_empty(&self) -> bool {
        self.dots.is_empty() && self.strokes.is_empty() && self.corners.is_empty()
    }

    /// A place at which this has a mark, and `other` none of its kind.
    fn missing_in(&self, other: &Ink) -> Option<Pos2> {
        // The gap between two dashes, as a share of the shorter axis.
        const NEAR: f32 = 0.022;
        let is_among = |at: &Pos2, places: &[Pos2]| places.iter().any(|to| at.distance(*to) < 0.01);
        let is_on = |at: &Pos2, [from, to]: &[Pos2; 2]| {
            let way = (*at - *from).dot(*to - *from) / (*to - *from).length_sq().max(1e-12);
            at.distance(from.lerp(*to, way.clamp(0.0, 1.0))) < NEAR
        };

        let dots = self.dots.iter().filter(|at| !is_among(at, &other.dots));
        let corners = self.corners.iter().filter(|at| !is_among(at, &other.corners));
        // A piece without length leaves no ink.
        let pieces = self.strokes.iter().filter(|[from, to]| from.distance(*to) > 0.001);
        let along = pieces.flat_map(|[from, to]| [*from, from.lerp(*to, 0.5), *to]);
        let mut strokes = along.filter(|at| !other.strokes.iter().any(|piece| is_on(at, piece)));
        dots.chain(corners).copied().next().or_else(|| strokes.next())
    }
}

/// A line of an SVG file.
pub(super) struct Element<'a>(pub(super) &'a str);

impl Element<'_> {
    pub(super) fn text(&self, name: &str) -> &str {
        let (_, rest) = self.0.split_once(&format!(" {name}=\"")).expect("it has that attribute");
        rest.split('"').next().unwrap_or_default()
    }

    pub(super) fn number(&self, name: &str) -> f32 {
        self.text(name).parse().expect("it is a number")
    }

    fn is_data(&self, name: &str) -> bool {
        let hex = |[red, green, blue]: &[u8; 3]| format!("#{red:02X}{green:02X}{blue:02X}");
        CURVE_COLORS.iter().any(|color| hex(color) == self.text(name))
    }

    fn points(&self) -> Vec<Pos2> {
        let numbers = self.text("points").split([' ', ',']).filter_map(|text| text.parse().ok());
        numbers.collect::<Vec<f32>>().as_chunks().0.iter().map(|[x, y]| pos2(*x, *y)).collect()
    }

    fn corners(&self) -> [Pos2; 4] {
        let [x, y, width, height] = ["x", "y", "width", "height"].map(|name| self.number(name));
        [pos2(x, y), pos2(x + width, y), pos2(x, y + height), pos2(x + width, y + height)]
    }
}
