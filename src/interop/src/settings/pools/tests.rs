use crate::settings::{self, SystemSettings};
use crate::source::Source;

fn read(files: &[(&str, &str)]) -> SystemSettings {
    let source =
        |(name, text): &(&str, &str)| Source { name: (*name).into(), text: (*text).into() };
    let sources = Vec::from_iter(files.iter().map(source));
    assert!(sources.iter().all(settings::recognize));
    settings::read(&sources).unwrap()
}

/// A Deployment with this command in line 10, and these variables from a ConfigMap in line 16.
fn container(command: &str, variables: &str) -> SystemSettings {
    let text = format!(
        "apiVersion: apps/v1
kind: Deployment
metadata: {{ name: web }}
spec:
  template:
    spec:
      containers:
      - name: web
        image: web
        command: [{command}]
        envFrom: [{{ configMapRef: {{ name: env }} }}]
---
apiVersion: v1
kind: ConfigMap
metadata: {{ name: env }}
data: {{ {variables} }}
"
    );
    read(&[("web.yaml", &text)])
}

fn sizes(found: &SystemSettings) -> Vec<(u32, Option<u32>, usize)> {
    found.pools.iter().map(|pool| (pool.workers, pool.queue, pool.place.line.unwrap())).collect()
}

#[test]
fn arguments_and_variables_give_processes_times_threads_with_their_line() {
    for (command, variables, expected) in [
        ("gunicorn, -w4, 'app:app'", "WEB_CONCURRENCY: '9'", (4, Some(2_048), 10)),
        ("/bin/gunicorn, --backlog=64", "WEB_CONCURRENCY: '9'", (9, Some(64), 16)),
        ("gunicorn, --workers, '2'", "GUNICORN_CMD_ARGS: -w 5 --threads 3", (6, Some(4_042), 10)),
        ("sh, -c, 'migrate -w 1 && exec gunicorn -w ${N:-3}'", "", (3, Some(2_048), 10)),
        ("gunicorn, -w, $(N)", "N: '7'", (7, Some(2_048), 16)),
        ("uwsgi, -p, '4', -w, app", "UWSGI_THREADS: '2'", (8, Some(100), 10)),
        ("bundle, exec, puma, -t, '2:8'", "WEB_CONCURRENCY: '0'", (8, None, 10)),
        ("", "RAILS_MAX_THREADS: '5', WEB_CONCURRENCY: '3'", (15, None, 16)),
        ("", "PHP_FPM_PM_MAX_CHILDREN: '20'", (20, None, 16)),
        ("", "SERVER_TOMCAT_THREADS_MAX: '92'", (92, Some(8_200), 16)),
        (
            "java, -Dserver.tomcat.threads.max=2",
            "SERVER_TOMCAT_THREADS_MAX: '9'",
            (2, Some(8_290), 10),
        ),
    ] {
        assert_eq!(sizes(&container(command, variables)), [expected], "{command} {variables}");
    }
}

#[test]
fn a_size_that_the_container_does_not_settle_is_left_open_with_the_reason() {
    for (command, variables, reason) in [
        ("gunicorn, -w4, -k, uvicorn.workers.UvicornWorker", "", "asynchronous"),
        ("uwsgi, -p4, --gevent, '100'", "", "asynchronous"),
        ("gunicorn, -w4, -c, settings.py", "", "configuration file"),
        ("uvicorn, app", "WEB_CONCURRENCY: '4'", "how many requests a process serves"),
        ("gunicorn, -w, $SECRET", "", "no whole number"),
        ("", "RAILS_MAX_THREADS: '5', WEB_CONCURRENCY: auto", "no whole number"),
        ("", "SERVER_TOMCAT_THREADS_MAX: '9', SPRING_THREADS_VIRTUAL_ENABLED: 'true'", "virtual"),
    ] {
        let found = container(command, variables);
        assert_eq!(found.pools, [], "{command}");
        assert!(found.notes.iter().any(|note| note.text.contains(reason)), "{command} {variables}");
    }
}

#[test]
fn the_size_of_hikaris_pool_is_read_without_tomcats() {
    let yaml = "spring:\n  application.name: cart\n  datasource:\n    url: jdbc:mysql://db/cart\n    \
        hikari:\n      maximumPoolSize: 30\n";
    let variable = container("", "SPRING_DATASOURCE_HIKARI_MAXIMUMPOOLSIZE: '30'");
    for found in [read(&[("application.yml", yaml)]), variable] {
        assert_eq!((found.hikari_pools[0].connections, found.pools.len()), (30, 0));
    }
}

#[test]
fn tomcat_queues_its_open_connections_and_then_its_backlog() {
    let yaml = "spring.application.name: cart\nserver:\n  tomcat:\n    threads:\n      \
        max: ${THREADS:20}\n    maxConnections: 50\n    accept-count: 7\n";
    let found = read(&[
        ("application.yml", yaml),
        ("application-test.yml", "server.tomcat.threads.max: 1\n"),
        ("pay/src/main/resources/application.properties", "server.tomcat.accept-count=8\r\n"),
    ]);
    assert_eq!(sizes(&found), [(20, Some(37), 5), (200, Some(8_000), 1)]);
    assert_eq!([&found.pools[0].names[0], &found.pools[1].names[0]], ["cart", "pay"]);
    assert_eq!(found.systems, [], "a pool does not make resilience4j the baseline");
}
