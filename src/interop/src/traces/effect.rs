//! Whether a statement of a database, or a procedure by its name, only reads.
//!
//! A write that is taken for a read may be executed twice, while the opposite mistake only costs a
//! retry. So a verb with both meanings, such as `resolve` or `convert`, is no evidence.

use crate::label::is_among;

/// What a request does to data. Of several, the greatest counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Effect {
    Reads,
    /// A read of the value of a key, which a cache may lack.
    LooksUp,
    /// Sets a variable of the connection, or the value of a key. Only the calls before it can tell
    /// whether the latter fills a cache.
    Sets,
    /// Only the verb `INSERT` is known, as from a span's name. It writes, unless its statement ensures.
    Inserts,
    /// Inserts a row only if that is missing, so that a second run changes nothing.
    Ensures,
    Writes,
}

const SQL_READS: &str = "select with show describe explain";
/// Those of Redis, memcached and MongoDB.
const COMMAND_READS: &str = "get gets mget get_multi getrange getbit strlen exists ttl pttl type \
    keys scan hget hmget hgetall hkeys hvals hlen hexists hscan lrange lindex llen smembers \
    sismember smismember scard sscan sinter sunion sdiff zrange zrevrange zrangebyscore \
    zrevrangebyscore zscore zrank zrevrank zcard zcount zscan xrange xlen pfcount geosearch \
    find findone getmore aggregate count countdocuments distinct search msearch";
const LOOKUPS: &str = "get gets mget get_multi hget hmget hgetall";
/// They change no data themselves: the statements of a transaction have spans of their own.
const SESSION_COMMANDS: &str = "begin start commit rollback savepoint release use discard reset \
    deallocate connect ping auth hello info quit";
/// The last words of spans in which a driver runs no statement, as in `sql.conn.reset_session`.
const DRIVER_STEPS: &str = "rows next close reset_session begin_tx prepare acquire getconnection";
/// Functions of SQL that concern only the connection.
const SESSION_FUNCTIONS: &str = "set_config current_setting current_schema database version now";
const SETTING_COMMANDS: &str = "set setex psetex mset set_multi hset hmset expire pexpire touch";
/// With one of these, a `SET` takes a lock, returns the old value, or changes the server.
const SETTING_OPTIONS: &str = "nx get global persist password";
const COMMAND_WRITES: &str = "insert update delete merge upsert replace create alter drop truncate \
    call exec execute setnx getset getdel del incr incrby decr decrby \
    hdel hincrby lpush rpush lpop rpop sadd srem zadd zrem xadd publish eval evalsha insertone \
    insertmany updateone updatemany deleteone deletemany findandmodify bulkwrite";
/// With one of these, a query locks or changes data.
const WRITING_CLAUSES: &str = "insert update delete merge into share updlock nextval setval \
    pg_advisory_lock pg_advisory_xact_lock $out $merge";
/// With one of these, each run of an insert has a new key, and meets no conflict.
const NEW_KEYS: &str = "gen_random_uuid uuid uuid_generate_v1 uuid_generate_v4 uuidv4 uuidv7 random \
    rand randomblob";

const READING_VERBS: &str = "get list search read find fetch query lookup describe count check \
    exists is has show select scan retrieve browse watch";
/// After a reading verb, these announce a second action or something that is used up.
const SECOND_ACTIONS: &str = "or and then create update delete remove insert upsert write modify \
    increment lock lease next";

/// The words of a statement, without its string literals.
fn tokens(statement: &str) -> impl Iterator<Item = &str> {
    let is_separator = |letter: char| !letter.is_alphanumeric() && !"_$".contains(letter);
    let code = statement.split('\'').step_by(2);
    code.flat_map(move |part| part.split(is_separator)).filter(|word| !word.is_empty())
}

fn without_leading_comments(mut statement: &str) -> &str {
    loop {
        statement = statement.trim_start();
        let end = match statement.get(..2) {
            Some("/*") => "*/",
            Some("--") => "\n",
            _ => return statement,
        };
        statement = statement.split_once(end).map_or("", |(_, rest)| rest);
    }
}

/// Whether a `SET` of Redis has an option such as `NX` among its masked arguments. Key and value
/// are a pair, and so is an expiry, so such an option makes their number odd.
fn has_masked_option(command: &str) -> bool {
    let mut words = command.split_whitespace();
    if !words.next().is_some_and(|verb| is_among(verb, "set")) {
        return false;
    }
    let after_key: Vec<&str> = words.skip(1).collect();
    let masked = match after_key[..] {
        // OpenTelemetry for JavaScript writes `SET key [4 other arguments]`.
        [count, "other", "arguments]"] => count.trim_start_matches('[').parse().unwrap_or(0),
        _ if after_key.iter().all(|word| *word == "?") => after_key.len(),
        _ => 0,
    };
    masked > 0 && masked.is_multiple_of(2)
}

/// Whether a statement has the form of SQL's `SET`, such as `SET a = 1` or `SET NAMES utf8`.
pub(super) fn is_sql_setting(statement: &str) -> bool {
    let mut words = statement.split_whitespace();
    let is_sql = |word: &str| word.contains('=') || is_among(word, "to names transaction zone");
    words.next().is_some_and(|verb| is_among(verb, "set")) && words.take(3).any(is_sql)
}

/// Whether all that a statement writes are inserts that do nothing on a conflict.
fn only_ensures(statement: &str) -> bool {
    let lowercase = statement.to_ascii_lowercase();
    let words = Vec::from_iter(tokens(&lowercase));
    let count = |phrase: &[&str]| words.windows(phrase.len()).filter(|own| *own == phrase).count();
    let inserts = count(&["insert"]);
    let guarded = count(&["on", "conflict"]).min(count(&["do", "nothing"]))
        + count(&["insert", "ignore"])
        + count(&["insert", "or", "ignore"]);

    let is_other_write =
        |word: &&str| is_among(word, WRITING_CLAUSES) && !is_among(word, "insert into");
    let mut new_keys = NEW_KEYS.split(' ');
    let last_query = words.rsplit(|word| *word == "nothing").next().unwrap_or_default();
    let has = |wanted| last_query.contains(&wanted);
    let calls_a_function = has("select") && !has("from");
    let mut verbs = statement.split(';').filter_map(|command| tokens(command).next());
    guarded >= inserts.max(count(&["into"])).max(1)
        && !words.iter().any(is_other_write)
        && !new_keys.any(|name| lowercase.contains(&format!("{name}(")))
        && !calls_a_function
        && verbs.all(|verb| is_among(verb, "insert with") || is_among(verb, SESSION_COMMANDS))
}

impl Effect {
    /// Whether a second run may change data again.
    pub(crate) fn writes(self) -> bool {
        matches!(self, Effect::Inserts | Effect::Writes)
    }

    /// That of SQL, or of commands of Redis or MongoDB; `None` if the verb is not known.
    pub(crate) fn of_statement(statement: &str) -> Option<Effect> {
        let statement = without_leading_comments(statement);
        let verb = tokens(statement).next()?;
        let is_insert = is_among(verb, "insert");
        if (is_insert || is_among(verb, "with begin")) && only_ensures(statement) {
            return Some(Effect::Ensures);
        }
        if is_insert
            && !statement.contains('(')
            && !tokens(statement).any(|word| is_among(word, "into"))
        {
            return Some(Effect::Inserts);
        }
        let is_harmless = |verb: &str| {
            [SQL_READS, COMMAND_READS, SESSION_COMMANDS, SETTING_COMMANDS]
                .iter()
                .any(|list| is_among(verb, list))
        };
        if !is_harmless(verb) {
            return is_among(verb, COMMAND_WRITES).then_some(Effect::Writes);
        }
        let is_sql = is_among(verb, SQL_READS);
        let is_query = is_sql || statement.starts_with('{') || is_among(verb, "aggregate begin");
        // A pipeline of Redis has a command on each line.
        let commands = statement.split(|letter| letter == ';' || (letter == '\n' && !is_query));
        let verbs = Vec::from_iter(commands.clone().filter_map(|command| tokens(command).next()));
        let mut functions = statement.rsplit('(').skip(1).map(|before| tokens(before).last());
        let has_sql = verbs.iter().any(|verb| is_among(verb, SQL_READS));
        let calls_a_function = has_sql
            && !tokens(statement).any(|word| word.eq_ignore_ascii_case("from"))
            && functions.any(|name| !name.is_some_and(|name| is_among(name, SESSION_FUNCTIONS)));
        let sets = verbs.iter().any(|verb| is_among(verb, SETTING_COMMANDS));
        let looks_up = verbs.iter().any(|verb| is_among(verb, LOOKUPS));
        let mut options = commands.clone().flat_map(|command| command.split_whitespace().skip(1));
        let writes = calls_a_function
            || ((is_query || has_sql)
                && tokens(statement).any(|word| is_among(word, WRITING_CLAUSES)))
            || (sets
                && options.any(|word| {
                    is_among(word, SETTING_OPTIONS) || is_among(word, WRITING_CLAUSES)
                }))
            || (sets && commands.clone().any(has_masked_option))
            || !verbs.into_iter().all(is_harmless);
        Some(match (writes, sets) {
            (true, _) => Effect::Writes,
            (false, true) => Effect::Sets,
            (false, false) if looks_up => Effect::LooksUp,
            (false, false) => Effect::Reads,
        })
    }

    /// That of a driver's span without a statement: `find users`, `users.find` or `sql.rows`.
    pub(crate) fn of_driver_name(name: &str) -> Option<Effect> {
        let last = name.rsplit('.').next().unwrap_or(name);
        let of_step = is_among(last, DRIVER_STEPS).then_some(Effect::Reads);
        Effect::of_statement(name).max(Effect::of_statement(last)).max(of_step)
    }

    /// That of a span whose name is SQL, as in `INSERT shop.orders`.
    pub(super) fn of_sql_name(name: &str) -> Option<Effect> {
        let (verb, rest) = name.split_once(' ').unwrap_or((name, ""));
        // DELETE is a method of HTTP too.
        let is_sql = matches!(verb, "SELECT" | "WITH" | "INSERT" | "UPDATE" | "MERGE")
            || (verb == "DELETE" && !rest.is_empty() && !rest.contains('/'));
        if is_sql { Effect::of_statement(name) } else { None }
    }
}

/// Whether a name such as `GetCart`, `Cart.list_items` or `BatchGetUsers` says that it only reads.
pub(crate) fn is_reading_name(name: &str) -> bool {
    let first = name.split(' ').next().unwrap_or(name);
    let start = first.rfind(['/', '.', ':']).map_or(0, |separator| separator + 1);
    let mut spaced = String::new();
    let mut follows_lowercase = false;
    for letter in name[start..].chars() {
        if letter.is_uppercase() && follows_lowercase {
            spaced.push(' ');
        }
        follows_lowercase = letter.is_lowercase();
        spaced.push(if letter.is_alphabetic() { letter.to_ascii_lowercase() } else { ' ' });
    }
    let words = spaced.split_whitespace().skip_while(|word| is_among(word, "batch bulk multi"));
    match words.collect::<Vec<_>>()[..] {
        // Drivers and browsers give the first two names to every request.
        ["query" | "fetch"] | ["check", "in" | "out", ..] | [] => false,
        // Outside SQL, it is as often a user's choice: `SelectSeat`.
        ["select", ref rest @ ..] if !rest.contains(&"from") => false,
        [verb, ref rest @ ..] => {
            is_among(verb, READING_VERBS) && !rest.iter().any(|word| is_among(word, SECOND_ACTIONS))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_statement_reads_only_if_no_part_of_it_locks_or_writes() {
        for reading in [
            "/* app */ select last_update\nfrom t where state = 'delete';",
            "WITH a AS (SELECT 1) SELECT * FROM a",
            "HKEYS update:7",
            "SELECT set_config('TimeZone', 'UTC', false)",
            "SAVEPOINT s1",
            r#"{"find": "users"}"#,
        ] {
            assert_eq!(Effect::of_statement(reading), Some(Effect::Reads), "{reading}");
        }
        for writing in [
            "SELECT * FROM t FOR UPDATE",
            "SELECT charge(7)",
            "SET a = 1; SELECT charge(7)",
            "SET lock 1 NX EX 5",
            "SET GLOBAL read_only = 1",
            "WITH a AS (DELETE FROM t RETURNING *) SELECT * FROM a",
            "SELECT 1; DROP TABLE t",
            "GET a\nLTRIM b 0 1",
            "findAndModify",
            r#"{"aggregate": "a", "pipeline": [{"$out": "b"}]}"#,
        ] {
            assert_eq!(Effect::of_statement(writing), Some(Effect::Writes), "{writing}");
        }
    }

    #[test]
    fn an_insert_is_no_write_if_all_of_it_does_nothing_on_a_conflict() {
        for ensuring in [
            "INSERT INTO t (a) VALUES ($1) ON CONFLICT DO NOTHING",
            "insert into t values (1) on conflict (a, b) do nothing returning a;",
            "WITH a AS (INSERT INTO t VALUES (1) ON CONFLICT (a) DO NOTHING) SELECT * FROM t",
            "INSERT IGNORE INTO t VALUES (1)",
            "INSERT OR IGNORE INTO t VALUES (1)",
        ] {
            let with_name = Effect::of_statement(ensuring).max(Effect::of_sql_name("INSERT shop"));
            assert_eq!(with_name, Some(Effect::Ensures), "{ensuring}");
        }
        for writing in [
            "INSERT",
            "INSERT INTO t VALUES ('on conflict do nothing')",
            "INSERT INTO t VALUES (1) ON CONFLICT (a) DO UPDATE SET n = t.n + 1",
            "INSERT INTO t VALUES (gen_random_uuid()) ON CONFLICT DO NOTHING",
            "WITH a AS (INSERT INTO t VALUES (1) ON CONFLICT DO NOTHING) SELECT charge(7)",
            "INSERT INTO t VALUES (nextval('s')) ON CONFLICT DO NOTHING",
            "INSERT INTO t VALUES (1) ON CONFLICT DO NOTHING; INSERT INTO log VALUES (1)",
            "INSERT INTO t VALUES (1) ON CONFLICT DO NOTHING; SELECT charge(7)",
            "WITH a AS (DELETE FROM t) INSERT INTO u VALUES (1) ON CONFLICT DO NOTHING",
        ] {
            assert!(Effect::of_statement(writing).unwrap().writes(), "{writing}");
        }
    }

    #[test]
    fn a_name_reads_only_by_a_whole_verb_without_a_second_action() {
        for reading in ["GetOrder", "a.Cart/list_items", "BatchGetUsers", "Stock.Check"] {
            assert!(is_reading_name(reading), "{reading}");
        }
        for other in
            ["GetOrCreate", "Checkout", "CheckOut", "Issue", "Search/Add", "pg.query", "SelectSeat"]
        {
            assert!(!is_reading_name(other), "{other}");
        }
    }
}
