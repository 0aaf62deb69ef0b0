//! Load and latencies from the monitoring of a real system.

use hms_machine::Duration;
use hms_scenario::model::{Arrivals, Scenario};
use hms_scenario::{parse, render_all};

const RATES: &str = r#"{"status":"success","data":{"resultType":"matrix","result":[
    {"metric":{"service":"web"},"values":[[1704067200,"12.5"],[1704067202,"0"]]},
    {"metric":{"service":"cart"},"values":[[1704067200,"3"],[1704067202,"4"]]}]}}"#;
const LATENCIES: &str = "\"Time\",\"eu → us\",\"us → eu\"\r\n2024-01-01 00:00:00,80 ms,100 ms\r\n";
const BARE_LATENCIES: &str = "from,to,Value\neu,us,0.08\nus,eu,0.1\n";

fn read(matrix: &str, arrivals: &str) -> Result<Scenario, String> {
    let text = format!(
        "version = 1\n[cluster]\nregions = [\"eu\", \"us\"]\nnodes = 2\n[network]\nmatrix = \
         {matrix}\n[[service]]\nname = \"web\"\n[[load]]\nservice = \"web\"\narrivals = {{ kind = \
         \"counts\", {arrivals} }}\n"
    );
    let files = |name: &str| match name {
        "rates.json" => Ok(RATES.to_owned()),
        "rtt.csv" => Ok(LATENCIES.to_owned()),
        "bare.csv" => Ok(BARE_LATENCIES.to_owned()),
        "counts.txt" => Ok("3\n4\n".to_owned()),
        _ => Err("no such file".to_owned()),
    };
    parse(&text, &files)
        .map(|document| document.scenario)
        .map_err(|problems| render_all(&problems, "test.toml", &text))
}

#[test]
fn exported_rates_and_latencies_drive_a_scenario() {
    for matrix in ["\"rtt.csv\"", "{ kind = \"file\", file = \"bare.csv\", unit = \"s\" }"] {
        let scenario =
            read(matrix, "file = \"rates.json\", series = \"web\", scale = 2.0").unwrap();
        let Arrivals::Counts { counts, scale } = &scenario.loads[0].arrivals else {
            panic!("{:?}", scenario.loads[0])
        };
        let rates: Vec<f64> = counts.iter().map(|count| f64::from(*count) * scale).collect();
        assert_eq!(rates, [25.0, 25.0, 0.0, 0.0]);
        let matrix = scenario.network.matrix.unwrap();
        assert_eq!(matrix.base[0][1], Duration::from_millis(40));
        assert_eq!(matrix.base[1][0], Duration::from_millis(50));
    }
}

#[test]
fn a_choice_that_is_missing_or_has_no_object_is_reported() {
    let error = read("\"rtt.csv\"", "file = \"rates.json\"").unwrap_err();
    assert!(error.contains("choose one by `series`") && error.contains("`web`, `cart`"), "{error}");
    let error = read("\"rtt.csv\"", "file = \"counts.txt\", series = \"web\"").unwrap_err();
    assert!(
        error.contains("`counts.txt` has no series to choose from")
            && error.contains("remove `series`"),
        "{error}"
    );
    let error = read("\"bare.csv\"", "file = \"counts.txt\"").unwrap_err();
    assert!(
        error.contains("`bare.csv`: line 2") && error.contains("expected times with a unit"),
        "{error}"
    );
}
