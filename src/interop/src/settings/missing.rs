//! Files that an export lacks.

/// A kind of file that an export needs among those that it patches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MissingFile {
    /// The manifests of a service.
    Manifests,
    /// The route of a gateway, without which no route for the users can be added.
    GatewayRoute,
    /// The route of a gateway, if there is one: the users are taken to call from the mesh.
    AnyGateway,
}

impl MissingFile {
    /// The reason or remark with which an export reports it.
    pub(super) const fn text(self) -> &'static str {
        match self {
            MissingFile::Manifests => "it needs your manifests; add --patch",
            MissingFile::GatewayRoute => {
                "the files have no route of a gateway to this service, and users have no sidecar; \
                 add the file with that route to --patch"
            }
            MissingFile::AnyGateway => {
                "The files show no gateway for the users, so they are taken to call from pods in \
                 the mesh. If they pass a gateway, add its routes to --patch."
            }
        }
    }

    /// The file that a reason or remark of an export asks for, if it asks for one.
    pub fn asked_for_by(text: &str) -> Option<MissingFile> {
        let all = [MissingFile::Manifests, MissingFile::GatewayRoute, MissingFile::AnyGateway];
        all.into_iter().find(|missing| missing.text() == text)
    }
}
