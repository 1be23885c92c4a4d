//! A tool beside one instance. It is rendered when it is used, so it costs a plan nothing and is no part of a generation.

use super::render::Renderer;
use super::{DesiredFile, Instance, context, jobs};
use crate::diag::Diagnostics;
use crate::model::{Name, RunAs, Secret, Tool};
use std::collections::BTreeMap;

/// A command that `esapply tool` runs.
#[derive(Debug, Clone)]
pub struct DesiredTool {
    /// Its name in the module.
    pub name: Name,
    /// The user that the role declares.
    pub run_as: Option<RunAs>,
    /// The words of the command.
    pub command: Vec<String>,
    /// Its environment, without `HOME` and `TMPDIR`: they name its folder.
    pub env: BTreeMap<String, String>,
    /// The files in its folder.
    pub files: Vec<DesiredFile>,
}

impl Instance {
    /// The tools that can run beside it. One whose condition can't be evaluated is among them, and fails when it is rendered.
    pub fn tools(&self) -> impl Iterator<Item = (&Name, &Tool)> {
        let applies =
            |tool: &Tool| tool.when.as_ref().is_none_or(|when| self.context.eval_bool(&when.0).unwrap_or(true));
        self.module.tools.iter().filter(move |(_, tool)| applies(tool))
    }

    /// Renders one of them.
    pub fn tool(&self, name: &Name, tool: &Tool, secrets: &BTreeMap<String, Secret>) -> Result<DesiredTool, String> {
        let secrets = context::secrets(self.params.iter(), &secrets.clone().into_iter().collect());
        let mut mistakes = Diagnostics::new();
        let mut renderer = Renderer::new(&self.context, Some(&secrets), self.id.to_string(), &mut mistakes);
        let rendered = self.render_tool(name, tool, &mut renderer);
        rendered.filter(|_| mistakes.is_empty()).ok_or_else(|| {
            let why = mistakes.iter().next().map_or_default(|first| first.message.as_str());
            format!("the tool `{name}` of {} can't be rendered: {why}", self.id)
        })
    }

    fn render_tool(&self, name: &Name, tool: &Tool, renderer: &mut Renderer<'_>) -> Option<DesiredTool> {
        renderer.holds(tool.when.as_ref())?;
        let place = self.module.name.span;
        let files = tool.files.iter().map(|(name, spec)| jobs::file(&self.module, place, name, spec, renderer));
        Some(DesiredTool {
            name: name.clone(),
            run_as: self.run_as.clone(),
            files: files.collect::<Option<_>>()?,
            command: renderer.words(&tool.command)?,
            env: jobs::environment(&tool.env, renderer),
        })
    }
}
