//! The limits on the memory of this process, as Linux reports them. Other systems report none.

use std::path::Path;

use super::{ARENA_BYTES, OTHER_THREADS};

/// What limits the memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Limit {
    /// The memory of the machine.
    Machine,
    /// A control group: that of a container, a Slurm job or a systemd unit.
    ControlGroup,
    /// `ulimit -v`.
    AddressSpace,
    /// `ulimit -d`.
    Data,
}

/// The bytes that are left under a limit.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Headroom {
    pub(super) limit: Limit,
    pub(super) bytes: f64,
}

/// Reads a file of the system; `None` if there is none.
type Reader<'a> = &'a dyn Fn(&Path) -> Option<String>;

/// The files of one version of control groups.
struct Hierarchy {
    /// The controller in `/proc/self/cgroup`; version 2 names none.
    controller: &'static str,
    mount: &'static str,
    limit: &'static str,
    usage: &'static str,
    /// The keys in `memory.stat` for cached files. They count as used, and are free as soon as they
    /// are needed.
    cache: [&'static str; 2],
}

const HIERARCHIES: [Hierarchy; 2] = [
    Hierarchy {
        controller: "",
        mount: "/sys/fs/cgroup",
        limit: "memory.max",
        usage: "memory.current",
        cache: ["active_file ", "inactive_file "],
    },
    Hierarchy {
        controller: "memory",
        mount: "/sys/fs/cgroup/memory",
        limit: "memory.limit_in_bytes",
        usage: "memory.usage_in_bytes",
        cache: ["total_active_file ", "total_inactive_file "],
    },
];

/// What is left under each limit that is set.
pub(super) fn headrooms(read: Reader<'_>) -> Vec<Headroom> {
    let text = |path: &str| read(Path::new(path)).unwrap_or_default();
    let (limits, status, groups) =
        (text("/proc/self/limits"), text("/proc/self/status"), text("/proc/self/cgroup"));
    // The first number of a line is the soft limit, which is the one that is enforced.
    let data = number_after(&limits, "Max data size")
        .and_then(|limit| Some(limit - number_after(&status, "VmData:")? * 1024.0));
    let address_space = number_after(&limits, "Max address space")
        .and_then(|limit| Some(limit - mapped(&read(Path::new("/proc/self/maps"))?)));
    let of_groups = HIERARCHIES
        .iter()
        .filter_map(|hierarchy| hierarchy.headroom(&groups, read))
        .min_by(f64::total_cmp);
    let all = [
        (
            Limit::Machine,
            number_after(&text("/proc/meminfo"), "MemAvailable:")
                .map(|kilobytes| kilobytes * 1024.0),
        ),
        (Limit::ControlGroup, of_groups),
        (Limit::AddressSpace, address_space),
        (Limit::Data, data),
    ];
    all.into_iter()
        .filter_map(|(limit, bytes)| Some(Headroom { limit, bytes: bytes?.max(0.0) }))
        .collect()
}

/// The address space in use, without the heaps that the program's other threads have only reserved.
/// They do so at some moment after their start, and the budget of a run leaves room for them anyway.
fn mapped(maps: &str) -> f64 {
    let (mut used, mut reserved) = (0.0, 0.0);
    for line in maps.lines() {
        let mut words = line.split_whitespace();
        let address = |text| u64::from_str_radix(text, 16).unwrap_or(0);
        let Some((start, end)) = words.next().and_then(|range| range.split_once('-')) else {
            continue;
        };
        let sum = if words.next() == Some("---p") { &mut reserved } else { &mut used };
        *sum += address(end).saturating_sub(address(start)) as f64;
    }
    // While glibc aligns a new heap, it holds the size of one more.
    used + (reserved - (OTHER_THREADS + 1.0) * ARENA_BYTES).max(0.0)
}

impl Hierarchy {
    /// The least that is left in the group of this process and the groups above it. A container
    /// sees its own group at the mount point.
    fn headroom(&self, groups: &str, read: Reader<'_>) -> Option<f64> {
        let own = groups.lines().find_map(|line| {
            let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
            controllers.split(',').any(|controller| controller == self.controller).then_some(path)
        })?;
        let left_in = |group: &Path| {
            let file = |name: &str| read(&Path::new(self.mount).join(group).join(name));
            let number = |name: &str| file(name)?.trim().parse::<f64>().ok();
            let unused = number(self.limit)? - number(self.usage)?;
            let statistics = file("memory.stat").unwrap_or_default();
            Some(
                unused
                    + self
                        .cache
                        .iter()
                        .filter_map(|key| number_after(&statistics, key))
                        .sum::<f64>(),
            )
        };
        Path::new(own.trim_start_matches('/'))
            .ancestors()
            .filter_map(left_in)
            .min_by(f64::total_cmp)
    }
}

/// The first word of the line that begins with `key`, if it is a number.
fn number_after(text: &str, key: &str) -> Option<f64> {
    text.lines().find_map(|line| line.strip_prefix(key))?.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(files: &[(&str, &str)]) -> Vec<(Limit, f64)> {
        let read = |path: &Path| {
            files
                .iter()
                .find(|(name, _)| Path::new(name) == path)
                .map(|(_, text)| (*text).to_owned())
        };
        headrooms(&read).into_iter().map(|headroom| (headroom.limit, headroom.bytes)).collect()
    }

    #[test]
    fn the_soft_limits_of_the_process_count_less_what_it_uses() {
        let limits = "Max data size      5000  unlimited  bytes\nMax address space  \
            9000       unlimited  bytes\n";
        let with = |maps| {
            found(&[
                ("/proc/self/limits", limits),
                ("/proc/self/status", "VmData:\t 1 kB\n"),
                ("/proc/self/maps", maps),
            ])
        };
        let left = [(Limit::AddressSpace, 9000.0 - 2048.0), (Limit::Data, 5000.0 - 1024.0)];
        assert_eq!(with("1000-1800 r-xp 0 0:0 1 /bin/hms\n"), left);
        // A thread has reserved its heap; the advice must not depend on whether it has yet.
        assert_eq!(with("1000-1800 r-xp 0 0:0 1 /bin/hms\n4000000-8000000 ---p 0 0:0 0\n"), left);
        assert_eq!(mapped("0-10000000 ---p 0 0:0 0\n"), ARENA_BYTES, "four heaps, one too many");
        assert_eq!(found(&[]), []);
    }

    #[test]
    fn the_limit_of_a_group_above_counts_and_cached_files_are_free() {
        let files = [
            ("/proc/self/cgroup", "0::/slurm/job_7/step_0\n"),
            ("/sys/fs/cgroup/slurm/job_7/step_0/memory.max", "max\n"),
            ("/sys/fs/cgroup/slurm/job_7/step_0/memory.current", "100\n"),
            ("/sys/fs/cgroup/slurm/job_7/memory.max", "9000\n"),
            ("/sys/fs/cgroup/slurm/job_7/memory.current", "8000\n"),
            (
                "/sys/fs/cgroup/slurm/job_7/memory.stat",
                "anon 7000\nfile 600\ninactive_file 200\nactive_file 300\n",
            ),
        ];
        assert_eq!(found(&files), [(Limit::ControlGroup, 1500.0)]);
    }

    #[test]
    fn a_container_of_version_1_has_its_limit_at_the_mount_point() {
        let files = [
            ("/proc/self/cgroup", "5:cpu,cpuacct:/other\n4:memory:/docker/abc\n0::/\n"),
            ("/sys/fs/cgroup/memory/memory.limit_in_bytes", "5000\n"),
            ("/sys/fs/cgroup/memory/memory.usage_in_bytes", "1000\n"),
            ("/sys/fs/cgroup/memory/memory.stat", "inactive_file 1\ntotal_inactive_file 20\n"),
        ];
        assert_eq!(found(&files), [(Limit::ControlGroup, 4020.0)]);
    }
}
