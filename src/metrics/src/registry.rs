//! What a program measures about itself: counters, gauges, histograms and timers.

use hms_machine::sorted::SortedMap;
use hms_machine::{Duration, Instant};

use crate::histogram::usual_limits;
use crate::labels::{Key, Labels, NameError};
use crate::{Histogram, Kind, Precision};

/// The label of the series that takes the place of those beyond the limit.
const OVERFLOW: &str = "overflow";

/// A counter of a [`Registry`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CounterId(u32);

/// A gauge of a [`Registry`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GaugeId(u32);

/// A histogram of a [`Registry`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistogramId(u32);

/// The present value of a series.
#[derive(Clone, Debug, PartialEq)]
pub enum Measurement {
    /// What a counter has counted.
    Counter(u64),
    /// The value of a gauge.
    Gauge(f64),
    /// Everything that a histogram has recorded.
    Histogram(Histogram),
}

/// A measurement of time that is under way; see [`Registry::stop`].
#[derive(Debug)]
#[must_use = "nothing is recorded until it is stopped"]
pub struct Timer {
    histogram: HistogramId,
    since: Instant,
}

impl HistogramId {
    /// Begins to measure.
    pub fn start(self, now: Instant) -> Timer {
        Timer { histogram: self, since: now }
    }
}

/// Why a metric cannot be registered.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RegistryError {
    /// An impossible name.
    #[error(transparent)]
    Name(#[from] NameError),
    /// The name is taken.
    #[error("`{name}` is a {known} already: give the {wanted} another name")]
    Kind {
        /// The name.
        name: String,
        /// What has the name.
        known: Kind,
        /// What should get it.
        wanted: Kind,
    },
    /// An ending that means something else.
    #[error(
        "`{name}` cannot be a {kind}: only counters end with `_total`, and they all do; \
         `_bucket`, `_count`, `_sum`, `_created` and `_info` are for parts of metrics"
    )]
    Ending {
        /// The name.
        name: String,
        /// What should get it.
        kind: Kind,
    },
    /// Limits that are none.
    #[error("the limits of `{0}` have to be finite and ascending")]
    Limits(String),
}

/// Endings that text formats add to the names of metrics.
const ENDINGS: [&str; 5] = ["_bucket", "_count", "_sum", "_created", "_info"];

/// What all series of a name have in common.
#[derive(Clone, Debug)]
pub(crate) struct Metric {
    pub(crate) kind: Kind,
    pub(crate) help: String,
    /// Limits of buckets in the text formats, ascending.
    pub(crate) limits: Vec<f64>,
    series: usize,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Slot {
    Counter(CounterId),
    Gauge(GaugeId),
    Histogram(HistogramId),
}

/// Values since the last collection, and those before.
#[derive(Clone, Debug)]
struct Recorded {
    recent: Histogram,
    earlier: Histogram,
}

/// The metrics of a program.
///
/// A metric is registered once, and updated through the small id that this gives. Each name has a
/// limited number of series. When a label takes ever new values, such as an address, the later ones
/// are counted together in one series with the label `overflow="true"`: memory stays bounded, and
/// sums over all series stay right.
#[derive(Clone, Debug)]
pub struct Registry {
    series_max: usize,
    precision: Precision,
    metrics: SortedMap<String, Metric>,
    by_key: SortedMap<Key, Slot>,
    /// In the order of registration.
    slots: Vec<(Key, Slot)>,
    counters: Vec<u64>,
    gauges: Vec<f64>,
    histograms: Vec<Recorded>,
    overflowed: u64,
}

impl Default for Registry {
    fn default() -> Self {
        Registry::new(1_000, Precision::DEFAULT)
    }
}

impl Registry {
    /// An empty registry: so many series for each name (1,000 by default), and histograms of this
    /// precision.
    pub fn new(series_max: usize, precision: Precision) -> Self {
        Registry {
            series_max,
            precision,
            metrics: SortedMap::new(),
            by_key: SortedMap::new(),
            slots: Vec::new(),
            counters: Vec::new(),
            gauges: Vec::new(),
            histograms: Vec::new(),
            overflowed: 0,
        }
    }

    /// The counter with this name and these labels; it begins at 0. Its name ends with `_total`.
    pub fn counter(
        &mut self,
        name: &str,
        labels: &[(&str, &str)],
    ) -> Result<CounterId, RegistryError> {
        let new = |registry: &mut Registry| {
            registry.counters.push(0);
            Slot::Counter(CounterId(registry.counters.len() as u32 - 1))
        };
        match self.register(name, labels, Kind::Counter, new)? {
            Slot::Counter(id) => Ok(id),
            Slot::Gauge(_) | Slot::Histogram(_) => {
                unreachable!("all series of a name have one kind")
            }
        }
    }

    /// The gauge with this name and these labels; it begins at 0.
    pub fn gauge(&mut self, name: &str, labels: &[(&str, &str)]) -> Result<GaugeId, RegistryError> {
        let new = |registry: &mut Registry| {
            registry.gauges.push(0.0);
            Slot::Gauge(GaugeId(registry.gauges.len() as u32 - 1))
        };
        match self.register(name, labels, Kind::Gauge, new)? {
            Slot::Gauge(id) => Ok(id),
            Slot::Counter(_) | Slot::Histogram(_) => {
                unreachable!("all series of a name have one kind")
            }
        }
    }

    /// The histogram with this name and these labels. By convention, the name ends with the unit:
    /// `_seconds`, `_bytes`.
    pub fn histogram(
        &mut self,
        name: &str,
        labels: &[(&str, &str)],
    ) -> Result<HistogramId, RegistryError> {
        let new = |registry: &mut Registry| {
            let empty = Histogram::new(registry.precision);
            registry.histograms.push(Recorded { recent: empty.clone(), earlier: empty });
            Slot::Histogram(HistogramId(registry.histograms.len() as u32 - 1))
        };
        match self.register(name, labels, Kind::Histogram, new)? {
            Slot::Histogram(id) => Ok(id),
            Slot::Counter(_) | Slot::Gauge(_) => unreachable!("all series of a name have one kind"),
        }
    }

    fn register(
        &mut self,
        name: &str,
        labels: &[(&str, &str)],
        kind: Kind,
        new: impl FnOnce(&mut Registry) -> Slot,
    ) -> Result<Slot, RegistryError> {
        let mut key = Key::new(name, labels)?;
        if name.ends_with("_total") != (kind == Kind::Counter)
            || ENDINGS.iter().any(|ending| name.ends_with(ending))
        {
            return Err(RegistryError::Ending { name: name.to_owned(), kind });
        }
        let known = self.metrics.get(name);
        if let Some(metric) = known.filter(|metric| metric.kind != kind) {
            return Err(RegistryError::Kind {
                name: name.to_owned(),
                known: metric.kind,
                wanted: kind,
            });
        }
        if let Some(slot) = self.by_key.get(&key) {
            return Ok(*slot);
        }
        if known.is_some_and(|metric| metric.series >= self.series_max) {
            self.overflowed += 1;
            key = Key::with(name, Labels::new([(OVERFLOW, "true")])?)?;
            if let Some(slot) = self.by_key.get(&key) {
                return Ok(*slot);
            }
        }
        let new_metric = || Metric { kind, help: String::new(), limits: usual_limits(), series: 0 };
        let metric = self.metrics.entry(name.to_owned()).or_insert_with(new_metric);
        metric.series += 1;
        let slot = new(self);
        self.by_key.insert(key.clone(), slot);
        self.slots.push((key, slot));
        Ok(slot)
    }

    /// Says what a registered metric means, for the text formats. Without effect on names that are
    /// not registered.
    pub fn describe(&mut self, name: &str, help: &str) {
        if let Some(metric) = self.metrics.get_mut(name) {
            help.clone_into(&mut metric.help);
        }
    }

    /// Sets the limits of the buckets that text formats show of a histogram. They are 21 powers of
    /// two by default, from 61 µs to 64 s. Counts are exact for powers of two; other limits are
    /// rounded within the error of the histogram. In queries only the series `NAME_bucket` depend
    /// on them.
    ///
    /// # Errors
    /// [`RegistryError::Limits`].
    pub fn set_limits(&mut self, name: &str, limits: &[f64]) -> Result<(), RegistryError> {
        if limits.iter().any(|limit| !limit.is_finite())
            || limits.windows(2).any(|pair| pair[0] >= pair[1])
        {
            return Err(RegistryError::Limits(name.to_owned()));
        }
        if let Some(metric) = self.metrics.get_mut(name) {
            metric.limits = limits.to_vec();
        }
        Ok(())
    }

    /// Adds to a counter.
    #[inline]
    pub fn add(&mut self, counter: CounterId, count: u64) {
        let value = &mut self.counters[counter.0 as usize];
        *value = value.wrapping_add(count);
    }

    /// Sets a gauge.
    #[inline]
    pub fn set(&mut self, gauge: GaugeId, value: f64) {
        self.gauges[gauge.0 as usize] = value;
    }

    /// Records a value in a histogram; see [`Histogram::record`].
    #[inline]
    pub fn record(&mut self, histogram: HistogramId, value: f64) -> bool {
        self.histograms[histogram.0 as usize].recent.record(value)
    }

    /// Records a span of time, in seconds.
    #[inline]
    pub fn record_duration(&mut self, histogram: HistogramId, duration: Duration) {
        self.record(histogram, duration.as_secs_f64());
    }

    /// Records, in seconds, how long a timer has run, and gives it. A clock that went backwards in
    /// between counts as no time.
    pub fn stop(&mut self, timer: Timer, now: Instant) -> Duration {
        let duration = now.saturating_since(timer.since);
        self.record_duration(timer.histogram, duration);
        duration
    }

    /// The value of a counter.
    pub fn counted(&self, counter: CounterId) -> u64 {
        self.counters[counter.0 as usize]
    }

    /// The value of a gauge.
    pub fn value(&self, gauge: GaugeId) -> f64 {
        self.gauges[gauge.0 as usize]
    }

    /// Everything that a histogram has recorded since the start.
    pub fn recorded(&self, histogram: HistogramId) -> Histogram {
        let Recorded { recent, earlier } = &self.histograms[histogram.0 as usize];
        let mut all = earlier.clone();
        all.merge(recent);
        all
    }

    /// Adds the values of a histogram that was recorded elsewhere; see [`Histogram::merge`].
    pub fn merge(&mut self, histogram: HistogramId, values: &Histogram) {
        self.histograms[histogram.0 as usize].recent.merge(values);
    }

    /// Every series with its present value, in the order of registration.
    pub fn measurements(&self) -> impl Iterator<Item = (&Key, Measurement)> {
        self.slots.iter().map(|(key, slot)| match *slot {
            Slot::Counter(id) => (key, Measurement::Counter(self.counted(id))),
            Slot::Gauge(id) => (key, Measurement::Gauge(self.value(id))),
            Slot::Histogram(id) => (key, Measurement::Histogram(self.recorded(id))),
        })
    }

    /// How many registrations went to a series `overflow="true"`.
    pub fn overflowed(&self) -> u64 {
        self.overflowed
    }

    /// Every series, in the order of registration.
    pub(crate) fn slots(&self) -> &[(Key, Slot)] {
        &self.slots
    }

    /// Every series, by name and labels.
    pub(crate) fn by_key(&self) -> impl Iterator<Item = (&Key, Slot)> {
        self.by_key.iter().map(|(key, slot)| (key, *slot))
    }

    pub(crate) fn metric(&self, name: &str) -> Option<&Metric> {
        self.metrics.get(name)
    }

    /// What was recorded since the last [`Registry::collected`].
    pub(crate) fn recent(&self, histogram: HistogramId) -> &Histogram {
        &self.histograms[histogram.0 as usize].recent
    }

    /// What was recorded until now has been collected.
    pub(crate) fn collected(&mut self, histogram: HistogramId) {
        let Recorded { recent, earlier } = &mut self.histograms[histogram.0 as usize];
        earlier.merge(recent);
        recent.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_name_and_labels_are_the_same_counter() {
        let mut registry = Registry::default();
        let one = registry.counter("calls_total", &[("zone", "a"), ("node", "1")]).unwrap();
        let same = registry.counter("calls_total", &[("node", "1"), ("zone", "a")]).unwrap();
        let other = registry.counter("calls_total", &[("zone", "b")]).unwrap();
        registry.add(one, 2);
        registry.add(same, 3);
        assert_eq!((registry.counted(one), registry.counted(other)), (5, 0));
    }

    #[test]
    fn a_name_has_one_kind_and_the_error_says_which() {
        let mut registry = Registry::default();
        registry.histogram("load", &[]).unwrap();
        let error = registry.gauge("load", &[("zone", "a")]).unwrap_err();
        assert_eq!(error.to_string(), "`load` is a histogram already: give the gauge another name");
    }

    #[test]
    fn endings_that_text_formats_need_are_kept_free() {
        let mut registry = Registry::default();
        assert!(registry.counter("calls", &[]).is_err());
        assert!(registry.gauge("calls_total", &[]).is_err());
        assert!(registry.gauge("latency_sum", &[]).is_err());
    }

    #[test]
    fn labels_with_ever_new_values_end_in_one_series_and_no_count_is_lost() {
        let mut registry = Registry::new(10, Precision::DEFAULT);
        for address in 0..1_000 {
            let counter =
                registry.counter("calls_total", &[("address", &address.to_string())]).unwrap();
            registry.add(counter, 1);
        }
        assert_eq!((registry.slots().len(), registry.overflowed()), (11, 990));
        let overflow = registry.counter("calls_total", &[("overflow", "true")]).unwrap();
        assert_eq!(registry.counted(overflow), 990);
    }

    #[test]
    fn a_timer_records_seconds_and_a_clock_that_goes_back_records_none() {
        let mut registry = Registry::default();
        let latency = registry.histogram("latency_seconds", &[]).unwrap();
        let at = |millis| Instant::ZERO + Duration::from_millis(millis);
        let timer = latency.start(at(1_000));
        assert_eq!(registry.stop(timer, at(1_250)), Duration::from_millis(250));
        let timer = latency.start(at(1_000));
        registry.stop(timer, at(900));
        let recorded = registry.recorded(latency);
        assert_eq!((recorded.count(), recorded.min(), recorded.max()), (2, Some(0.0), Some(0.25)));
    }

    #[test]
    fn what_was_collected_still_counts_in_the_whole() {
        let mut registry = Registry::default();
        let latency = registry.histogram("latency_seconds", &[]).unwrap();
        registry.record(latency, 1.0);
        registry.collected(latency);
        registry.record(latency, 3.0);
        assert_eq!((registry.recent(latency).sum(), registry.recorded(latency).sum()), (3.0, 4.0));
    }
}
