//! What a run does when answers are slow or missing, and when a process keeps ending.

mod each_read;
mod lasting;
mod trials;
