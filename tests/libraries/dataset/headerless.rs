//! The formats that are only numbers.

use hms_dataset::import::{Format, Imported, Source, import};

#[test]
fn formats_without_a_header_are_read_in_their_units() {
    let read = |format, text| import(format, &Source::new("x", text)).unwrap();
    let Imported::Counts(counts) = read(Format::RequestsPerSecond, "3\n0\n7\n") else { panic!() };
    assert_eq!((counts.length().as_secs_f64(), counts.peak()), (3.0, 7));
    for (format, text) in
        [(Format::RttPlanetlab, "0\t250\n125\t0\n"), (Format::RttSeattle, "0\t0.25\n0.125\t0\n")]
    {
        let Imported::Rtt(matrix) = read(format, text) else { panic!() };
        assert_eq!(matrix.get(0, 1).unwrap().mean.as_secs_f64(), 0.25, "{format:?}");
    }
}
