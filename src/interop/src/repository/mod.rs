//! What is needed to find one system among the files of a repository, and to write changes of
//! rendered manifests back: outlines of files, namespaces, and the files of Kustomize and Helm.

pub mod changes;
pub mod helm;
pub mod kustomization;
pub mod namespaces;
mod objects;
pub mod origins;
pub mod outline;
pub mod releases;
pub mod values;
