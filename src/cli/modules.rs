//! `esplan modules`: which modules there are, where each comes from, and how to change one.

use super::error::{CliError, render_diagnostics};
use super::exit::Exit;
use super::files::DiskFiles;
use super::flags::CommonFlags;
use super::format::PlainFormat;
use super::module_tests::{self, ModuleTestFlags};
use super::terminal::Terminal;
use super::{built_in, load};
use crate::artifact::write_whole;
use crate::config::{self, ModuleFile, ModuleFolder, ModuleOrigin};
use crate::diag::Sources;
use crate::model::{Module, Version};
use crate::render::count;
use serde_json::json;
use std::fmt::Write as _;
use std::sync::Arc;

/// Flags of `esplan modules`.
#[derive(Debug, Clone, clap::Args)]
#[command(after_help = super::examples::MODULES)]
pub struct ModulesFlags {
    /// How to print the list.
    #[arg(long, value_enum, default_value_t)]
    pub format: PlainFormat,
    /// Another command than the list.
    #[command(subcommand)]
    pub command: Option<ModulesCommand>,
}

/// Commands of `esplan modules`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum ModulesCommand {
    /// Copy a module into the folder `modules` beside the file, to change it. It replaces the built-in one.
    Copy {
        /// The module.
        module: String,
    },
    /// Run the cases in `modules/MODULE/tests`, without hosts or a network.
    Test(ModuleTestFlags),
}

/// Lists the modules, copies one, or tests them.
pub(crate) fn modules(common: &CommonFlags, flags: &ModulesFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    match &flags.command {
        Some(ModulesCommand::Copy { module }) => copy(common, module, terminal),
        Some(ModulesCommand::Test(flags)) => module_tests::test(common, flags, terminal),
        None => {
            let modules = with_folders(common)?;
            terminal.print(&match flags.format {
                PlainFormat::Text => text(&modules),
                PlainFormat::Json => json(&modules),
            });
            Ok(Exit::Done)
        }
    }
}

/// All modules.
pub(super) fn all(common: &CommonFlags) -> Result<Vec<Arc<Module>>, CliError> {
    Ok(with_folders(common)?.into_iter().map(|(module, _)| module).collect())
}

/// All modules by name, with their folders.
fn with_folders(common: &CommonFlags) -> Result<Vec<(Arc<Module>, ModuleFolder)>, CliError> {
    let folders = load::module_folders(common)?;
    let (names, mistakes) = folders.modules(&DiskFiles);
    if !mistakes.is_empty() {
        return Err(CliError::Diagnostics(mistakes));
    }
    let mut modules = Vec::new();
    for (name, folder) in names {
        let mut sources = Sources::new();
        match config::load_module(&DiskFiles, &name, folders.clone(), &mut sources) {
            (Some(module), _) => modules.push((module, folder)),
            (None, mistakes) => {
                return Err(CliError::new(render_diagnostics(&mistakes.into_reports(&sources), false)));
            }
        }
    }
    Ok(modules)
}

const fn origin(folder: &ModuleFolder) -> &'static str {
    match folder.origin {
        ModuleOrigin::Own => "own",
        ModuleOrigin::Pinned => "pinned",
        ModuleOrigin::BuiltIn => "built-in",
    }
}

fn text(modules: &[(Arc<Module>, ModuleFolder)]) -> String {
    let width = modules.iter().map(|(module, _)| module.name.as_str().len()).max().unwrap_or_default();
    let mut text = String::new();
    for (module, folder) in modules {
        let tested: Vec<&str> = module.release.tested.iter().map(Version::as_str).collect();
        let tested = if tested.is_empty() { String::new() } else { format!(" Tested with {}.", tested.join(", ")) };
        let _ = writeln!(text, "{:width$}  {:8}  {}{tested}", module.name.as_str(), origin(folder), module.doc);
    }
    text
}

fn json(modules: &[(Arc<Module>, ModuleFolder)]) -> String {
    let module = |(module, folder): &(Arc<Module>, ModuleFolder)| {
        let tested: Vec<&str> = module.release.tested.iter().map(Version::as_str).collect();
        json!({ "name": module.name.as_str(), "origin": origin(folder), "tested": tested, "doc": module.doc })
    };
    let modules: Vec<serde_json::Value> = modules.iter().map(module).collect();
    format!("{:#}\n", json!({ "modules": modules }))
}

/// Copies a module with its templates, fragments and cases. Never overwrites a file with another content.
fn copy(common: &CommonFlags, name: &str, terminal: &Terminal) -> Result<Exit, CliError> {
    let mut sources = Sources::new();
    let (found, mistakes) = config::load_module_files(&DiskFiles, name, load::module_folders(common)?, &mut sources);
    let mut files = found.map(|found| found.files).ok_or_else(|| CliError::from_diagnostics(mistakes, &sources))?;
    files.extend(built_in_cases(&files));
    let folder = common.modules.clone().unwrap_or_else(|| load::beside(&common.file, "modules"));
    let own_file = format!("{name}.kdl");
    // Another module may have brought the same fragment.
    let is_same = |file: &ModuleFile| std::fs::read(folder.join(&file.path)).is_ok_and(|there| there == *file.bytes);
    let is_taken = |file: &&ModuleFile| folder.join(&file.path).exists() && (file.path == own_file || !is_same(file));
    if let Some(file) = files.iter().find(is_taken) {
        return Err(CliError::with_help(
            format!("{} exists already; nothing was written", folder.join(&file.path).display()),
            "change this file, or move it away first",
        ));
    }
    for file in &files {
        let path = folder.join(&file.path);
        let parent = path.parent().unwrap_or(&folder);
        std::fs::create_dir_all(parent).map_err(|cause| CliError::new(format!("{}: {cause}", parent.display())))?;
        write_whole(&path, &file.bytes).map_err(|error| CliError::new(error.to_string()))?;
    }
    terminal.print(&format!("{}: {} of {name}\n", folder.display(), count(files.len(), "file")));
    Ok(Exit::Done)
}

/// The files in the folders of a built-in module's cases. None if the module is another one than that of this release.
fn built_in_cases(module_files: &[ModuleFile]) -> Vec<ModuleFile> {
    let read = |path: &str| built_in::read(&format!("{}/{path}", built_in::FOLDER))?.ok();
    let is_of_release = module_files.iter().all(|file| read(&file.path) == Some(&*file.bytes));
    let Some(first) = module_files.first().filter(|_| is_of_release) else { return Vec::new() };
    let paths = config::case_folders(module_files).into_iter().flat_map(|folder| built_in::paths_below(&folder));
    paths
        .filter_map(|path| Some(ModuleFile { module: first.module.clone(), bytes: read(&path)?.into(), path }))
        .collect()
}
