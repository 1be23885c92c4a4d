//! A repository whose share goes away.
