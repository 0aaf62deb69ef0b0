//! A service of one's own under the live supervisor: `cargo run --package hms-live --example own_service`.

#[cfg(target_os = "linux")]
mod shop;
#[cfg(target_os = "linux")]
use shop::main;

#[cfg(not(target_os = "linux"))]
fn main() {
    eprintln!("live runs need Linux");
}
