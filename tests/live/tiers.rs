//! Real OpenSearch with hot and warm nodes.
