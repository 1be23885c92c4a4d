//! Real OpenSearch on small disks.
