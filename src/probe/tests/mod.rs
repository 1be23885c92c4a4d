//! The whole way from a question to a verdict, against throwaway servers on loopback.

mod collecting;
mod hostile;
mod large;
mod scope;
mod secured;
mod settings;
mod stop_rules;
mod support;
