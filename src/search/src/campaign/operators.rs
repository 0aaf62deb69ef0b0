//! The table of the operators that a campaign can name. The reference and the errors come from it.

use std::fmt::Write as _;

use hms_machine::listed;
use serde::{Deserialize, Serialize};

use super::file::AlgorithmName;
use super::variant::{AS_PUBLISHED, OPERATOR_KEYS, WITHOUT};

/// The algorithms that have the same operators.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Family {
    /// `guided`, on lists of changes.
    Guided,
    /// The genetic algorithms on vectors.
    Genetic,
    /// Those whose method is their operators.
    Other,
}

/// A row of the table.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Row<T> {
    pub(crate) operator: T,
    pub(crate) name: &'static str,
    families: &'static [Family],
    pub(crate) about: &'static str,
}

/// Selections, crossovers or mutations.
pub(crate) trait Kind: Copy + PartialEq + 'static {
    /// Their key in a file.
    const KEY: &'static str;
    const TABLE: &'static [Row<Self>];

    /// Its name in a file.
    fn name(self) -> &'static str {
        Self::TABLE.iter().find(|row| row.operator == self).expect("each has a row").name
    }

    /// Those that a family has.
    fn of(family: Family) -> impl Iterator<Item = &'static Row<Self>> {
        Self::TABLE.iter().filter(move |row| row.families.contains(&family))
    }
}

macro_rules! table {
    ($($kind:ident $key:literal { $($operator:ident $name:literal [$($family:ident)*] $about:literal;)* })*) => {$(
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(crate) enum $kind {
            $(#[doc = $about] $operator,)*
        }

        impl Kind for $kind {
            const KEY: &'static str = $key;
            const TABLE: &'static [Row<$kind>] = &[$(Row {
                operator: $kind::$operator,
                name: $name,
                families: &[$(Family::$family),*],
                about: $about,
            }),*];
        }
    )*};
}

table! {
    Selection "selection" {
        Leader "leader" [Guided]
            "The best member, or after a generation without progress the best of six. The default.";
        Tournament "tournament" [Guided Genetic]
            "The better of two members. The default of the genetic algorithms, but `nsga3` takes four.";
        Uniform "uniform" [Guided Genetic] "Any member. The default of `steady-state`.";
        Rank "rank" [Genetic] "By linear ranking: the best is twice as likely as the median.";
        Roulette "roulette" [Genetic] "In proportion to the lead over the worst in the first objective.";
        Truncation "truncation" [Genetic] "Any member of the better half.";
    }
    Crossover "crossover" {
        Mixing "mixing" [Guided]
            "The best candidate so far tries the other members' changes, one group at a time. The default.";
        SimulatedBinary "simulated-binary" [Genetic] "Values near those of the parents (SBX).";
        Uniform "uniform" [Genetic] "Each gene from either parent.";
        TwoPoint "two-point" [Genetic] "The genes between two cuts are exchanged.";
        Blend "blend" [Genetic] "Values between the parents', or up to half as far beyond (BLX-0.5).";
        None "none" [Guided Genetic] "No crossover.";
    }
    Mutation "mutation" {
        Directed "directed" [Guided]
            "First the changes that suit the causes of the best candidate's failed requests. The default.";
        Undirected "undirected" [Guided] "All changes are equally likely.";
        Polynomial "polynomial" [Genetic] "Mostly small steps.";
        HeavyTailed "heavy-tailed" [Genetic]
            "The same in a number of genes that follows a power law. It has no `mutation_rate`.";
        Gaussian "gaussian" [Genetic] "Normal steps, with a tenth of the range as their deviation.";
        Reset "reset" [Genetic] "A new value from the whole range.";
    }
}

/// The operators of a search. What is not stated is the algorithm's own.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Operators {
    pub(crate) selection: Option<Selection>,
    pub(crate) crossover: Option<Crossover>,
    pub(crate) mutation: Option<Mutation>,
    pub(crate) crossover_rate: Option<f64>,
    pub(crate) mutation_rate: Option<f64>,
}

listed! {
    /// An addition of HMS to a published algorithm, which `without` leaves out.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "kebab-case")]
    pub(crate) enum Addition {
        /// The first candidates lie near the baseline. Otherwise they are random.
        NearStarts,
        /// Selection follows each fifth of a generation. Otherwise it follows the whole.
        SmallBroods,
        /// NSGA-II thins a front of two objectives by hypervolume. Otherwise by crowding distance.
        Hypervolume,
        /// CMA-ES starts again when it has converged (BIPOP).
        Restarts,
        /// MOEA/D measures each objective by its span over the population.
        Spans,
    }
}

impl Addition {
    /// As a file writes it.
    pub(crate) fn key(self) -> String {
        serde_json::json!(self).as_str().expect("a name is a text").to_owned()
    }

    /// Its name in a sentence.
    pub(crate) fn phrase(self) -> &'static str {
        match self {
            Addition::NearStarts => "starts near the baseline",
            Addition::SmallBroods => "selection after each fifth of a generation",
            Addition::Hypervolume => "thinning by hypervolume",
            Addition::Restarts => "restarts",
            Addition::Spans => "objectives in units of their span",
        }
    }
}

impl AlgorithmName {
    /// The additions that it has by default, in a search for so many objectives.
    pub(crate) fn additions(self, has_islands: bool, objectives: usize) -> Vec<Addition> {
        use AlgorithmName::*;
        let has = |addition: &Addition| match addition {
            Addition::NearStarts => true,
            Addition::SmallBroods => matches!(self, Default | NsgaTwo | NsgaThree | SpeaTwo),
            Addition::Hypervolume => matches!(self, Default | NsgaTwo) && objectives == 2,
            Addition::Restarts => self == Cma,
            Addition::Spans => self == MoeaD,
        };
        Addition::ALL.into_iter().filter(|_| self.is_published(has_islands)).filter(has).collect()
    }

    /// Its family. With islands, the default is a genetic algorithm on vectors.
    pub(crate) fn family(self, has_islands: bool) -> Family {
        use AlgorithmName::*;
        match self {
            Guided => Family::Guided,
            Default if !has_islands => Family::Guided,
            Default | NsgaTwo | NsgaThree | SmsEmoa | SpeaTwo | Generational | SteadyState
            | Crowding => Family::Genetic,
            MoeaD | StrategyPlus | StrategyComma | Shade | Cma | Coordinates | Portfolio
            | Random | Latin | Sobol => Family::Other,
        }
    }

    /// Whether a paper describes it.
    pub(crate) fn is_published(self, has_islands: bool) -> bool {
        self.family(has_islands) != Family::Guided && self != AlgorithmName::Portfolio
    }

    /// Those of the [`OPERATOR_KEYS`] that it has.
    pub(super) fn keys(self, has_islands: bool) -> Vec<&'static str> {
        let has = |key: &&str| match *key {
            "population" => true,
            AS_PUBLISHED | WITHOUT => self.is_published(has_islands),
            key => self.takes(key, has_islands),
        };
        OPERATOR_KEYS.into_iter().filter(has).collect()
    }

    /// Whether it takes a key of [`Operators`].
    pub(crate) fn takes(self, key: &str, has_islands: bool) -> bool {
        match self.family(has_islands) {
            Family::Guided => key != "mutation_rate",
            // Crowding pairs all members at random.
            Family::Genetic => (self, key) != (AlgorithmName::Crowding, Selection::KEY),
            Family::Other => false,
        }
    }
}

/// The table in Markdown.
pub(super) fn reference() -> String {
    fn rows<T: Kind>() -> String {
        let mut text = format!("\n| `{}` | for | what it is |\n|---|---|---|\n", T::KEY);
        for Row { name, families, about, .. } in T::TABLE {
            let who = match families {
                [Family::Guided] => "`guided`",
                [_] => "genetic",
                _ => "both",
            };
            let _ = writeln!(text, "| `{name}` | {who} | {about} |");
        }
        text
    }

    let all = super::file::algorithms().filter_map(|(name, _)| AlgorithmName::named(name));
    let genetic = all.filter(|algorithm| algorithm.family(false) == Family::Genetic);
    let names = Vec::from_iter(genetic.map(|algorithm| format!("`{}`", algorithm.key())));
    format!(
        "\nThe *genetic* algorithms of the next tables are {}. `crowding` has no selection.\n{}{}{}",
        names.join(", "),
        rows::<Selection>(),
        rows::<Crossover>(),
        rows::<Mutation>()
    )
}
