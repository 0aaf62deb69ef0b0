use serde_json::json;

use super::*;
use crate::model::tests::{PAGE, measured};
use crate::settings::DeclaredService;

/// Labels as `name=value,…`, and the value in each minute.
type Series<'a> = (&'a str, &'a dyn Fn(f64) -> f64);

/// Seven hours that begin with the traces.
fn response(name: &str, series: &[Series<'_>]) -> Source {
    let entry = |(labels, value): &Series<'_>| {
        let labels =
            BTreeMap::from_iter(labels.split(',').filter_map(|label| label.split_once('=')));
        let point = |minute: u32| json!([60 * minute, value(minute.into()).to_string()]);
        json!({ "metric": labels, "values": Vec::from_iter((0..420).map(point)) })
    };
    let data =
        json!({ "resultType": "matrix", "result": Vec::from_iter(series.iter().map(entry)) });
    Source { name: name.into(), text: json!({ "status": "success", "data": data }).to_string() }
}

/// A response whose series are constant.
fn steady(name: &str, levels: &[(&str, f64)]) -> Source {
    let values = Vec::from_iter(levels.iter().map(|(_, level)| move |_| *level));
    let series = levels.iter().zip(&values).map(|((labels, _), value)| (*labels, value as _));
    response(name, &Vec::from_iter(series))
}

fn table(name: &str, headings: &str, fields: &str) -> Source {
    let rows = (0..4).map(|minute| format!("1970-01-01 00:0{minute}:00,{fields}\n"));
    Source { name: name.into(), text: format!("Time,{headings}\n{}", String::from_iter(rows)) }
}

/// Beside traces in which `web`, with a limit of half a core, calls `db` ten times a second.
fn stated(sampling: f64, sources: &[Source]) -> Result<Usage, BadInput> {
    assert!(sources.iter().all(recognize));
    let web = DeclaredService {
        name: "web".into(),
        aliases: vec!["shop-ui".into()],
        cpu_limit: Some(0.5),
        container: Some("server".into()),
        ..DeclaredService::default()
    };
    let settings = SystemSettings { services: vec![web], ..SystemSettings::default() };
    measure(sources, Some(&measured(&[(100, PAGE)])), &settings, sampling)
}

fn usage(sources: &[Source]) -> Usage {
    stated(1.0, sources).unwrap()
}

#[test]
fn pods_add_up_without_sidecars_totals_and_repeated_files() {
    let cpu = response(
        "a.json",
        &[
            ("pod=web-5f6585d649-fnmft,container=app", &|_| 0.125),
            ("pod=web-5f6585d649-fnmft,container=istio-proxy", &|_| 0.5),
            ("pod=web-5f6585d649-fnmft,cpu=total", &|_| 0.625),
            ("pod=shop-ui-0,container=app", &|_| 0.25),
            ("pod=grafana-0,container=db", &|_| 1.0),
        ],
    );
    let found = usage(&[cpu.clone(), cpu]);
    assert_eq!(found.cores, BTreeMap::from([(0, 0.375)]));
    assert!(found.notes[0].text.ends_with("not in the traces: grafana"));
}

#[test]
fn requests_count_once_however_many_series_have_them() {
    for source in [
        steady(
            "rps",
            &[("app=web,prometheus_replica=0", 40.0), ("app=web,prometheus_replica=1", 41.0)],
        ),
        steady(
            "rps",
            &[("app=web,reporter=waypoint", 41.0), ("app=web,reporter=destination", 40.0)],
        ),
        steady("rps", &[("app=web", 40.0), ("app=web,code=200", 30.0), ("app=web,code=404", 10.0)]),
        table("rps.csv", "web total,web 200", "40,39"),
        table("rps.csv", "web,web -> db", "40,40"),
        table("Requests per hour-data-2024-01-05 10_20_30.csv", "web", "144000"),
        table("Requests per hour.csv", "web (req/s)", "40"),
    ] {
        assert_eq!(
            usage(std::slice::from_ref(&source)).sampling,
            Some(0.25),
            "{:.200}",
            source.text
        );
    }
}

#[test]
fn different_series_add_up_across_files_and_an_unknown_label_is_named() {
    for (key, is_named) in [("method", false), ("shard", true)] {
        let file = |value, rate| steady("rps", &[(&format!("app=web,{key}={value}"), rate)]);
        let found = usage(&[file("a", 30.0), file("b", 10.0)]);
        assert_eq!(found.sampling, Some(0.25));
        assert_eq!(found.notes.iter().any(|note| note.text.contains(key)), is_named);
    }
}

#[test]
fn only_the_cpu_that_the_serving_container_uses_is_work() {
    for source in [
        steady("cpu", &[("pod=web-0,container=server", 0.25), ("pod=web-0,container=logs", 0.5)]),
        steady(
            "cpu",
            &[("pod=web-0,job=a,instance=x", 0.25), ("pod=web-0,job=b,instance=y", 0.25)],
        ),
        steady("cpu", &[("pod_name=web-0,container_name=a", 0.25), ("pod_name=web-0", 0.3)]),
        steady(
            "cpu",
            &[("pod=web-0,container=a", 0.25), ("pod=web-0,container=a,resource=cpu", 0.5)],
        ),
        table("cpu.csv", "web-0 / web,web-0 / linkerd-proxy", "0.25,0.1"),
        table("cpu.csv", "web,web requests,web limits", "0.25,0.4,0.5"),
        table("cpu.csv", "web-0 (m)", "250"),
        table("CPU in millicores.csv", "web-0 cpu", "250"),
    ] {
        let found = usage(std::slice::from_ref(&source));
        assert_eq!(found.cores, BTreeMap::from([(0, 0.25)]), "{:.200}", source.text);
        assert_eq!(found.sampling, None);
    }
}

#[test]
fn headings_units_and_at_last_the_name_of_the_file_say_what_a_table_has() {
    for cpu in [
        table("CPU Usage-data.csv", "web-0,requests,limits", "0.25,1,2"),
        table("a.csv", "web CPU (millicores)", "250"),
        table("a.csv", "PodName,CpuUsage(%),NodeCpuUsage(%),Reads", "web-0,50,3,9"),
        table("cpu.csv", "pod,Value", "web-0,0.25"),
    ] {
        assert_eq!(usage(&[cpu]).cores, BTreeMap::from([(0, 0.25)]));
    }
    assert_eq!(usage(&[table("a.csv", "web", "6K req/min")]).sampling, Some(0.1));
    assert_eq!(usage(&[table("errors.csv", "web", "1 req/s")]).sampling, None);
}

#[test]
fn request_rates_give_the_sampling_ratio_unless_it_is_stated() {
    let rates = [response(
        "a.json",
        &[
            ("destination_workload=web,reporter=destination", &|_| 200.0),
            ("destination_workload=web,reporter=source", &|_| 200.0),
        ],
    )];
    assert_eq!(usage(&rates).sampling, Some(0.05));
    let overruled = stated(0.5, &rates).unwrap();
    assert!(overruled.sampling.is_none() && overruled.notes[0].text.contains("states 0.5"));
    assert_eq!(usage(&[table("requests.csv", "web", "11")]).sampling, Some(1.0));
}

#[test]
fn the_peak_leaves_out_a_spike_and_does_not_scale_background_work() {
    let load = |minute: f64| match minute as u32 {
        100 => 900.0,
        200..260 => 40.0,
        _ => 10.0,
    };
    let found = usage(&[
        response("requests.json", &[("service=web", &load)]),
        response("cpu.json", &[("pod=web-0", &|minute| 0.125 + load(minute) / 320.0)]),
    ]);
    assert_eq!(found.peak, Some(Peak { factor: 4.0, is_complete: true }));
    assert_eq!(4.0 * found.cores[&0], 0.25);
}

#[test]
fn a_rate_that_rises_all_morning_is_no_counter() {
    let rates = response("requests.json", &[("service=web", &|minute| 10.0 + minute / 10.0)]);
    assert_eq!(usage(&[rates]).sampling, Some(1.0));
}

#[test]
fn metrics_that_cannot_be_used_are_rejected_with_the_cause() {
    let edited = |from, to| {
        let source = table("cpu.csv", "web", "0.1");
        Source { text: source.text.replace(from, to), ..source }
    };
    let counter = "__name__=container_cpu_usage_seconds_total,pod=web-0";
    let in_two: [Series<'_>; 2] =
        [("pod=db-0,namespace=a", &|_| 0.1), ("pod=db-0,namespace=b", &|_| 0.1)];
    for (source, cause) in [
        (table("cpu.csv", "mail-0", "1"), "other services (mail) than the traces (web, db)"),
        (edited("1970", "2024"), "another period (2024-01-01 00:00:00 to"),
        (edited("02:00,0.1", "02:00,some"), "line 4, column `web`: expected a number"),
        (response("a", &[(counter, &|_| 1.0)]), "the counter container_cpu"),
        (response("cpu", &[("pod=db-0", &|minute| minute)]), "a counter and not its rate"),
        (response("rps", &[("app=web", &|minute| 9e3 + 600.0 * minute)]), "a counter and not"),
        (response("rps", &[("", &|_| 10.0)]), "name no pod or service"),
        (response("cpu", &in_two), "namespaces a and b"),
        (
            steady("rps", &[("app=web,cluster=a", 5.0), ("app=web,cluster=b", 5.0)]),
            "clusters a and b",
        ),
        (
            steady("rps", &[("app=web,job=a", 3.0), ("app=web,job=b", 7.0)]),
            "only job tells them apart",
        ),
        (response("cpu", &[]), "no series with a value"),
        (table("a.csv", "web", "1"), "whether these metrics are CPU use or request rates"),
        (table("rps.csv", "web", "0"), "contradict the traces: web has 0"),
        (table("rps.csv", "web,db", "100,10"), "at the sampling ratio of web"),
        (table("cpu.csv", "web", "0.9"), "contradict the manifests"),
        (table("cpu.csv", "db", "250"), "db uses 250 cores for 0.2"),
    ] {
        let error = stated(1.0, &[source]).unwrap_err();
        assert!(error.cause.contains(cause), "{error}");
    }
}
