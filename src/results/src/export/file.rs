//! Any Parquet table of hms in another format: those of sweeps and searches.

use std::fs::File;
use std::io::{self, Write};
use std::path::Path;

use polars::prelude::*;

use super::csv::write_frame;
use super::{BATCH_ROWS, ExportError, Format};
use crate::{ResultsError, check_table, decode};

/// Writes the table in a file to `out`; gives the number of rows.
pub fn export_file(path: &Path, format: Format, out: &mut dyn Write) -> Result<u64, ExportError> {
    let open = || File::open(path).map_err(ResultsError::io("read", path));
    check_table(path)?;
    let mut reader = ParquetReader::new(open()?);
    let rows = decode(|| reader.num_rows()).map_err(ResultsError::table(path))?;
    if format == Format::Parquet {
        io::copy(&mut open()?, out)?;
        out.flush()?;
        return Ok(rows as u64);
    }
    let mut first = 0;
    loop {
        let batch = ParquetReader::new(open()?).with_slice(Some((first, BATCH_ROWS as usize)));
        let frame = decode(|| batch.finish()).map_err(ResultsError::table(path))?;
        if format == Format::Csv {
            write_frame(frame, first == 0, out)?;
        } else {
            super::json_lines::write_frame(frame, out)?;
        }
        first += BATCH_ROWS as usize;
        if first >= rows {
            out.flush()?;
            return Ok(rows as u64);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::export::Sheet;

    #[test]
    fn a_table_of_any_folder_is_exported_as_text_and_unchanged_as_parquet() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("runs.parquet");
        let sheet = Sheet::new("runs")
            .texts("name", [Some("=1+2"), None])
            .numbers("loss", [Some(0.5), Some(1.0)]);
        sheet.write(Format::Parquet, &mut File::create(&path).unwrap()).unwrap();
        let exported = |format| {
            let mut out = Vec::new();
            assert_eq!(export_file(&path, format, &mut out).unwrap(), 2);
            out
        };
        assert_eq!(
            String::from_utf8(exported(Format::Csv)).unwrap(),
            "name,loss\n'=1+2,0.5\n,1.0\n"
        );
        assert_eq!(String::from_utf8(exported(Format::JsonLines)).unwrap().lines().count(), 2);
        assert_eq!(exported(Format::Parquet), std::fs::read(&path).unwrap());
    }
}
