//! Consensus, and changes of the configuration at run time.

use super::words::*;

pub(super) static ROWS: &[Setting] = &[
    row(
        "coordination.election_min",
        "shortest election timeout",
        Stack,
        Millis(&[150, 200, 300, 500, 750]),
    )
    .costs(In(&[HostPause]), In(&[HostCrash]))
    .main()
    .goes_with(&[("coordination.heartbeat", millis(50))])
    .heals(&[(Deciding, 1.5), (FalseAlarm, 0.5)]),
    row(
        "coordination.election_max",
        "longest election timeout",
        Stack,
        Millis(&[400, 600, 750, 1_000, 1_500, 2_000]),
    )
    .costs(In(&[HostPause]), In(&[HostCrash]))
    .main()
    .goes_with(&[
        ("coordination.election_min", millis(300)),
        ("coordination.heartbeat", millis(50)),
    ])
    .heals(&[(Deciding, 1.5), (FalseAlarm, 0.3)]),
    row(
        "coordination.heartbeat",
        "heartbeat interval of the leader",
        Stack,
        Millis(&[25, 50, 100, 150]),
    )
    .costs(
        In(&[Calm]),
        Nothing("Needless elections take lost heartbeats, which no counter-case has."),
    )
    .main()
    .weight(0.2)
    .heals(&[(Deciding, 0.3), (FalseAlarm, 0.5)]),
    row(
        "coordination.callers",
        "open breakers before all avoid a replica",
        Stack,
        Counts(&[1, 2, 3, 5]),
    )
    .costs(
        Nothing("It misleads others only if one caller's own link fails."),
        Nothing("Each caller's own breaker still opens; no cost was measured."),
    )
    .main_if(|stack| stack.breaker.enabled)
    .weight(0.1)
    .cures(&[(Error, 0.5), (Silence, 0.5)]),
    row("rollout.abreast", "max unavailable", Stack, Counts(&[2, 3, 5, 10]))
        .costs(Nothing("Releases take longer, which no figure counts."), In(&[Release]))
        .unit(Of("nodes"))
        .main()
        .weight(0.05)
        .heals(&[(Starting, 0.3)]),
    plain("rollout.harm").unit(Share),
    plain("rollout.loss").unit(Share),
    plain("rollout.tolerance").unit(Share),
    row(
        "optimizer.window",
        "time over which conditions are measured",
        Stack,
        Millis(&[5_000, 10_000, 20_000, 60_000]),
    )
    .costs(
        Nothing("It plans more often, and plans use no CPU time in the model."),
        Nothing("It adapts later to a lasting change; no cost was measured in a surge."),
    )
    .main()
    .weight(0.1)
    .cures(&[(Overload, 0.3), (Limit, 0.3)]),
    row(
        "optimizer.change",
        "change of conditions that starts a plan",
        Stack,
        Shares(&[0.1, 0.25, 0.5, 1.0]),
    )
    .costs(
        Nothing("It plans more often, and plans use no CPU time in the model."),
        Nothing("It ignores a small lasting change, which is no counter-case."),
    )
    .unit(Share)
    .main()
    .weight(0.1)
    .cures(&[(Overload, 0.3), (Limit, 0.3)]),
    plain("optimizer.gain").unit(Share),
    plain("optimizer.step").unit(Share),
];
