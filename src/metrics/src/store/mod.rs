//! A time-series store in memory: compressed, with a limit on age, and with bytes that survive a
//! crash.
//!
//! Each series is kept in three resolutions with a retention of their own: as it came, by minutes
//! and by hours.
//!
//! | kind | what a minute or an hour keeps | so that |
//! |---|---|---|
//! | counter | its last point, the first of the series, and both sides of every reset | each increase between kept points is exact |
//! | gauge | number, sum, least and greatest value, and buckets of a histogram | quantiles over any time keep the error of the store's precision |
//! | histogram | the same | as above |
//!
//! The times of late points may be before others by [`Settings::lateness`]. Summaries are made when
//! a window cannot change any more.
//!
//! Write `store.snapshot()` to a file after each start, and append `store.changes()` after each
//! collection. `Store::restore` skips damaged parts and reports them. A clock that jumps ahead
//! makes a store reject points until time has caught up.

pub(crate) mod bits;
mod column;
pub(crate) mod item;
mod journal;
pub(crate) mod series;
#[cfg(test)]
mod tests;
pub(crate) mod track;

use std::fmt;

use hms_machine::sorted::SortedMap;
use hms_machine::{Duration, Instant};

use crate::histogram::usual_limits;
use crate::labels::Key;
use crate::{Histogram, Precision};
use bits::{BitReader, BitWriter};
use item::{Item, Point, Window};
use journal::Journal;
use series::{Data, HOUR, MINUTE, Series};

pub use journal::Recovery;
pub use track::Size;

/// A damaged number of points must not take more memory than this many need.
const POINTS_MAX: usize = 1 << 24;

/// What a series measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// A number that only grows, and begins at zero after a restart.
    Counter,
    /// A number that goes up and down.
    Gauge,
    /// Distributions of values, each since the one before.
    Histogram,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Kind::Counter => "counter",
            Kind::Gauge => "gauge",
            Kind::Histogram => "histogram",
        })
    }
}

/// How long a store keeps what, and how much.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Points are kept as they came for so long; by default 2 days, in which incidents are
    /// examined.
    pub raw: Duration,
    /// Summaries of minutes are kept for so long; by default 7 days.
    pub minutes: Duration,
    /// Summaries of hours are kept for so long; by default 90 days.
    pub hours: Duration,
    /// Points may be so much older than the latest one of the store; by default 5 minutes.
    pub lateness: Duration,
    /// Precision of the distributions in summaries, and the least one of histograms; by default
    /// [`Precision::DEFAULT`].
    pub precision: Precision,
    /// So many series at most, by default 100,000. An empty one takes about 700 bytes.
    pub series_max: usize,
}

impl Default for Settings {
    fn default() -> Self {
        const DAY: u64 = 86_400;
        Settings {
            raw: Duration::from_secs(2 * DAY),
            minutes: Duration::from_secs(7 * DAY),
            hours: Duration::from_secs(90 * DAY),
            lateness: Duration::from_secs(300),
            precision: Precision::DEFAULT,
            series_max: 100_000,
        }
    }
}

impl Settings {
    /// Points before this time are refused; `None` if none are.
    fn horizon(&self, now: Instant) -> Option<Instant> {
        now.as_nanos().checked_sub(self.lateness.as_nanos()).map(Instant::from_nanos)
    }

    fn check(&self) -> Result<(), StoreError> {
        // A window must be summarised before its items are dropped.
        let raw_min = self.lateness.saturating_add(MINUTE * 2);
        let minutes_min = self.lateness.saturating_add(HOUR * 2);
        if self.raw < raw_min {
            return Err(StoreError::Settings { name: "raw", value: self.raw, least: raw_min });
        }
        if self.minutes < minutes_min {
            return Err(StoreError::Settings {
                name: "minutes",
                value: self.minutes,
                least: minutes_min,
            });
        }
        Ok(())
    }
}

/// A series of a [`Store`]. The number is never given to another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SeriesId(u64);

/// Why a store does not accept something.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// A retention that is too short.
    #[error("`{name}` = {value} is too short to summarise anything: keep it for {least} at least")]
    Settings {
        /// The setting.
        name: &'static str,
        /// Its value.
        value: Duration,
        /// The least value.
        least: Duration,
    },
    /// No more series.
    #[error(
        "no series for `{key}`: there are {series_max} already. Drop a label that has many \
         values, or raise `series_max`"
    )]
    Full {
        /// Name and labels.
        key: String,
        /// The limit.
        series_max: usize,
    },
    /// Another kind.
    #[error("`{key}` is a {known}, not a {wanted}")]
    Kind {
        /// Name and labels.
        key: String,
        /// What it is.
        known: Kind,
        /// What it should be.
        wanted: Kind,
    },
    /// The series was dropped, because all that it had was too old.
    #[error("series {} is not there any more: ask for it again by its name", .0.0)]
    Gone(SeriesId),
    /// The time is too far back.
    #[error(
        "a point at {at} is too late: the store has summarised everything up to {horizon}. Raise \
         `lateness` if such points are usual"
    )]
    Late {
        /// Time of the point.
        at: Instant,
        /// The earliest time that is accepted.
        horizon: Instant,
    },
    /// A histogram that is coarser than its series.
    #[error(
        "the histogram has an error of {found}, and the series one of {needed}: create both with \
         the same precision"
    )]
    Precision {
        /// Relative error of the histogram, in a text, as errors are compared.
        found: String,
        /// That of the series.
        needed: String,
    },
}

/// A store of time series.
#[derive(Clone, Debug)]
pub struct Store {
    settings: Settings,
    now: Instant,
    next: u64,
    ids: SortedMap<Key, SeriesId>,
    series: SortedMap<SeriesId, Series>,
    journal: Option<Journal>,
    /// The limits with which histograms are exported, by name. The collector brings them in each
    /// round, so they are not saved.
    limits: SortedMap<String, Vec<f64>>,
}

impl Store {
    /// An empty store.
    ///
    /// # Errors
    /// [`StoreError::Settings`].
    pub fn new(settings: Settings) -> Result<Self, StoreError> {
        settings.check()?;
        let (ids, series) = (SortedMap::new(), SortedMap::new());
        Ok(Store {
            settings,
            now: Instant::ZERO,
            next: 0,
            ids,
            series,
            journal: None,
            limits: SortedMap::new(),
        })
    }

    /// The series with this name and these labels, which is created if need be.
    ///
    /// # Errors
    /// [`StoreError::Kind`] and [`StoreError::Full`].
    pub fn series(&mut self, key: &Key, kind: Kind) -> Result<SeriesId, StoreError> {
        if let Some(id) = self.ids.get(key) {
            let known = self.series[id].kind();
            return if known == kind {
                Ok(*id)
            } else {
                Err(StoreError::Kind { key: key.to_string(), known, wanted: kind })
            };
        }
        if self.series.len() >= self.settings.series_max {
            return Err(StoreError::Full {
                key: key.to_string(),
                series_max: self.settings.series_max,
            });
        }
        let (id, series) =
            (SeriesId(self.next), Series::new(key.clone(), kind, self.settings.precision));
        if let Some(journal) = &mut self.journal {
            journal.series(id, &series);
        }
        self.enter(id, series);
        Ok(id)
    }

    fn enter(&mut self, id: SeriesId, series: Series) {
        self.next = self.next.max(id.0 + 1);
        self.ids.insert(series.key.clone(), id);
        self.series.insert(id, series);
    }

    /// Whether the series is there. It goes when all that it has is older than the store keeps it.
    pub fn has(&self, id: SeriesId) -> bool {
        self.series.contains_key(&id)
    }

    /// Adds a point to a counter or a gauge. A second value for the same time replaces the first.
    ///
    /// # Errors
    /// [`StoreError::Gone`], [`StoreError::Late`] and [`StoreError::Kind`].
    pub fn append(&mut self, id: SeriesId, at: Instant, value: f64) -> Result<(), StoreError> {
        let series = open(&mut self.series, &self.settings, self.now, id, at)?;
        let point = Point { at, value };
        match &mut series.data {
            Data::Counter(levels) => levels.raw.insert(point),
            Data::Gauge(levels) => levels.raw.insert(point),
            Data::Histogram(_) => return Err(other_kind(series, Kind::Gauge)),
        }
        self.now = self.now.max(at);
        series.settle(self.now, &self.settings);
        if let Some(journal) = &mut self.journal {
            journal.point(id, &point);
        }
        Ok(())
    }

    /// Adds what a histogram has recorded since the last time. Two for the same time are joined. An
    /// empty histogram only adds the time, which rates need.
    ///
    /// # Errors
    /// [`StoreError::Gone`], [`StoreError::Late`], [`StoreError::Kind`] and
    /// [`StoreError::Precision`].
    pub fn append_histogram(
        &mut self,
        id: SeriesId,
        at: Instant,
        histogram: &Histogram,
    ) -> Result<(), StoreError> {
        let series = open(&mut self.series, &self.settings, self.now, id, at)?;
        let Data::Histogram(levels) = &mut series.data else {
            return Err(other_kind(series, Kind::Histogram));
        };
        if histogram.precision() < series.precision {
            let text = |precision: Precision| format!("{:.2} %", precision.error() * 100.0);
            return Err(StoreError::Precision {
                found: text(histogram.precision()),
                needed: text(series.precision),
            });
        }
        let mut fitting = std::borrow::Cow::Borrowed(histogram);
        if histogram.precision() > series.precision {
            fitting.to_mut().coarsen(series.precision);
        }
        let window = Window::of(at, &fitting);
        if let Some(journal) = &mut self.journal {
            journal.window(id, &window);
        }
        levels.raw.insert(window);
        self.now = self.now.max(at);
        series.settle(self.now, &self.settings);
        Ok(())
    }

    /// Says what time it is, so that old data are dropped of series without new ones as well. Best
    /// called after each round of collection.
    pub fn advance(&mut self, now: Instant) {
        self.now = self.now.max(now);
        if let Some(journal) = &mut self.journal {
            journal.advance(self.now);
        }
        let (now, settings, ids) = (self.now, &self.settings, &mut self.ids);
        self.series.retain(|_, series| {
            series.settle(now, settings);
            let is_spent = series.is_spent();
            if is_spent {
                ids.remove(&series.key);
            }
            !is_spent
        });
    }

    /// The latest time that the store knows.
    pub fn now(&self) -> Instant {
        self.now
    }

    /// The settings.
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Names, labels and kinds of all series.
    pub fn list(&self) -> impl Iterator<Item = (&Key, Kind)> {
        self.ids.iter().map(|(key, id)| (key, self.series[id].kind()))
    }

    /// What is held as it came, by minutes and by hours.
    pub fn sizes(&self) -> [Size; 3] {
        let mut all = [Size::default(); 3];
        for series in self.series.values() {
            all.iter_mut().zip(series.sizes()).for_each(|(sum, size)| *sum += size);
        }
        all
    }

    /// The time of the earliest item of all series.
    pub(crate) fn began(&self) -> Instant {
        self.series.values().filter_map(Series::first).min().unwrap_or(self.now)
    }

    /// The limits of the series `NAME_bucket` of a histogram.
    pub(crate) fn limits(&self, name: &str) -> Vec<f64> {
        self.limits.get(name).cloned().unwrap_or_else(usual_limits)
    }

    pub(crate) fn set_limits(&mut self, name: &str, limits: &[f64]) {
        if self.limits.get(name).is_none_or(|known| known != limits) {
            self.limits.insert(name.to_owned(), limits.to_vec());
        }
    }

    /// The series whose names are in a range of the alphabet.
    pub(crate) fn named(&self, name: Option<&str>) -> impl Iterator<Item = &Series> {
        let first = name.and_then(|name| Key::new(name, &[]).ok());
        let all = match &first {
            Some(first) => self.ids.range(first..),
            None => self.ids.range::<Key, _>(..),
        };
        let name = name.map(str::to_owned);
        all.take_while(move |(key, _)| name.as_ref().is_none_or(|name| key.name() == name))
            .map(|(_, id)| &self.series[id])
    }
}

/// Points as bytes, without loss: times, and every bit of the values. This is how a store keeps
/// them.
pub fn pack(points: &[(Instant, f64)]) -> Vec<u8> {
    let mut out = BitWriter::default();
    out.gamma(points.len() as u64);
    Point::write(
        &points.iter().map(|(at, value)| Point { at: *at, value: *value }).collect::<Vec<_>>(),
        &mut out,
    );
    out.finish()
}

/// The points that [`pack`] has made bytes of; `None` if the bytes end before.
pub fn unpack(bytes: &[u8]) -> Option<Vec<(Instant, f64)>> {
    let mut from = BitReader::new(bytes);
    let count = usize::try_from(from.gamma()).ok().filter(|count| *count <= POINTS_MAX)?;
    let points = Point::read(&mut from, count, true);
    (!from.is_over()).then(|| points.into_iter().map(|point| (point.at, point.value)).collect())
}

/// The series, if it takes something of this time.
fn open<'a>(
    series: &'a mut SortedMap<SeriesId, Series>,
    settings: &Settings,
    now: Instant,
    id: SeriesId,
    at: Instant,
) -> Result<&'a mut Series, StoreError> {
    let horizon = settings.horizon(now).unwrap_or_default();
    if at < horizon {
        return Err(StoreError::Late { at, horizon });
    }
    series.get_mut(&id).ok_or(StoreError::Gone(id))
}

fn other_kind(series: &Series, wanted: Kind) -> StoreError {
    StoreError::Kind { key: series.key.to_string(), known: series.kind(), wanted }
}
