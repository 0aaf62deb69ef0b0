//! What a cluster adds to the objects that are applied to it: defaults, records and further objects.
//!
//! The tables follow the output of Kubernetes 1.34, of which `tests/cli/cluster` has a record. A
//! field that they lack is listed by a review as not judged.

use super::objects::Object;
use crate::document::Node;

/// Ends of paths, each with the value that means the same as leaving the field out.
const DEFAULTS: &[(&str, &str)] = &[
    // Workloads and jobs
    ("spec.replicas", "1"),
    (".minReadySeconds", "0"),
    (".paused", "false"),
    (".progressDeadlineSeconds", "600"),
    (".revisionHistoryLimit", "10"),
    (".strategy.type", "RollingUpdate"),
    (".strategy.rollingUpdate.maxSurge", "25%"),
    (".strategy.rollingUpdate.maxUnavailable", "25%"),
    (".updateStrategy.type", "RollingUpdate"),
    (".updateStrategy.rollingUpdate.maxSurge", "0"),
    (".updateStrategy.rollingUpdate.maxUnavailable", "1"),
    (".updateStrategy.rollingUpdate.partition", "0"),
    (".podManagementPolicy", "OrderedReady"),
    (".whenDeleted", "Retain"),
    (".whenScaled", "Retain"),
    ("].apiVersion", "v1"),
    ("].kind", "PersistentVolumeClaim"),
    ("].status.phase", "Pending"),
    (".volumeMode", "Filesystem"),
    (".concurrencyPolicy", "Allow"),
    (".failedJobsHistoryLimit", "1"),
    (".successfulJobsHistoryLimit", "3"),
    (".suspend", "false"),
    // Pods
    (".dnsPolicy", "ClusterFirst"),
    (".hostIPC", "false"),
    (".hostNetwork", "false"),
    (".hostPID", "false"),
    ("spec.restartPolicy", "Always"),
    (".schedulerName", "default-scheduler"),
    ("spec.terminationGracePeriodSeconds", "30"),
    (".defaultMode", "420"),
    // Containers
    (".terminationMessagePath", "/dev/termination-log"),
    (".terminationMessagePolicy", "File"),
    (".fieldRef.apiVersion", "v1"),
    (".resourceFieldRef.divisor", "0"),
    (".readOnly", "false"),
    ("].protocol", "TCP"),
    ("Probe.failureThreshold", "3"),
    ("Probe.initialDelaySeconds", "0"),
    ("Probe.periodSeconds", "10"),
    ("Probe.successThreshold", "1"),
    ("Probe.timeoutSeconds", "1"),
    (".httpGet.path", "/"),
    (".httpGet.scheme", "HTTP"),
    // Services
    ("spec.type", "ClusterIP"),
    (".allocateLoadBalancerNodePorts", "true"),
    (".externalTrafficPolicy", "Cluster"),
    (".internalTrafficPolicy", "Cluster"),
    (".ipFamilyPolicy", "SingleStack"),
    (".publishNotReadyAddresses", "false"),
    (".sessionAffinity", "None"),
    // Autoscalers
    ("spec.minReplicas", "1"),
    (".metrics[0].type", "Resource"),
    (".metrics[0].resource.name", "cpu"),
    (".metrics[0].resource.target.type", "Utilization"),
    (".metrics[0].resource.target.averageUtilization", "80"),
    (".selectPolicy", "Max"),
    (".scaleUp.stabilizationWindowSeconds", "0"),
    // The Gateway API
    ("].weight", "1"),
    (".allowedRoutes.namespaces.from", "Same"),
    (".path.type", "PathPrefix"),
    (".path.value", "/"),
    (".tls.mode", "Terminate"),
    (".type", "Exact"),
];

/// The label by which Argo Rollouts points Services and subsets to the pods of one revision.
pub(super) const REVISION_LABEL: &str = "rollouts-pod-template-hash";

/// Beginnings of the paths that controllers, kubectl, Helm, Argo and Flux write.
const BOOKKEEPING: &[&str] = &[
    "metadata.annotations.argo-rollouts.argoproj.io/managed-by-rollouts",
    "metadata.annotations.argocd.argoproj.io/tracking-id",
    "metadata.annotations.deployment.kubernetes.io/",
    "metadata.annotations.deprecated.daemonset.template.generation",
    "metadata.annotations.kubectl.kubernetes.io/last-applied-configuration",
    "metadata.annotations.meta.helm.sh/",
    "metadata.annotations.rollout.argoproj.io/",
    "metadata.creationTimestamp",
    "metadata.finalizers",
    "metadata.generation",
    "metadata.labels.app.kubernetes.io/instance",
    "metadata.labels.app.kubernetes.io/managed-by",
    "metadata.labels.argocd.argoproj.io/",
    "metadata.labels.helm.toolkit.fluxcd.io/",
    "metadata.labels.kustomize.toolkit.fluxcd.io/",
    "metadata.managedFields",
    "metadata.ownerReferences",
    "metadata.resourceVersion",
    "metadata.selfLink",
    "metadata.uid",
    "spec.clusterIPs",
    "spec.template.metadata.annotations.kubectl.kubernetes.io/restartedAt",
];

/// The text under a key. Unlike [`Node::get`], it does not count the key as read.
pub(super) fn peek<'a>(node: Node<'a>, key: &str) -> Option<&'a str> {
    node.entries().find(|(name, _)| *name == key)?.1.as_str()
}

/// Whether an API server has printed this object.
pub(in crate::settings) fn is_printed(object: Node<'_>) -> bool {
    object.get("metadata").is_some_and(|metadata| {
        let mut stamps =
            ["uid", "resourceVersion"].into_iter().filter_map(|key| peek(metadata, key));
        stamps.any(|stamp| !stamp.is_empty())
    })
}

/// Whether the cluster has made this object, so that no file has it.
pub(in crate::settings) fn is_generated(object: &Object<'_>) -> bool {
    match object.kind {
        "ConfigMap" => matches!(object.name, "kube-root-ca.crt" | "istio-ca-root-cert"),
        "Service" => object.name == "kubernetes" && object.namespace == Some("default"),
        "Job" => object.node.at(&["metadata", "ownerReferences"]).is_some(),
        _ => object.is_owned(),
    }
}

pub(in crate::settings) fn is_bookkeeping(path: &str) -> bool {
    BOOKKEEPING.iter().any(|start| path.starts_with(start)) || path.ends_with(REVISION_LABEL)
}

/// Whether the API server gives a field this value if a file leaves it out of `parent`.
pub(in crate::settings) fn is_default(path: &str, value: Node<'_>, parent: Node<'_>) -> bool {
    let key = path.rsplit('.').next().unwrap_or(path);
    let text = value.as_str();
    match key {
        "clusterIP" => text != Some("None"),
        "nodePort" | "healthCheckNodePort" | "ipFamilies" => true,
        "targetPort" => text == Some("0") || text == peek(parent, "port"),
        "serviceAccount" => text == peek(parent, "serviceAccountName"),
        "serviceAccountName" => text == peek(parent, "serviceAccount"),
        "imagePullPolicy" => text == peek(parent, "image").map(default_pull_policy),
        "policies" => are_default_policies(path.ends_with("scaleUp.policies"), value),
        "group" if path.contains(".parentRefs[") => text == Some("gateway.networking.k8s.io"),
        "kind" if path.contains(".parentRefs[") => text == Some("Gateway"),
        "kind" if path.contains(".backendRef") => text == Some("Service"),
        "kind" if path.contains(".certificateRefs[") => text == Some("Secret"),
        // An empty selector matches everything, and a missing one nothing.
        "selector" | "labelSelector" | "namespaceSelector" => value.is_null(),
        _ => match text {
            None => value.entries().next().is_none() && value.items().next().is_none(),
            Some("") => true,
            Some(text) => {
                DEFAULTS.iter().any(|(end, default)| text == *default && path.ends_with(end))
            }
        },
    }
}

fn default_pull_policy(image: &str) -> &'static str {
    let name = image.rsplit('/').next().unwrap_or(image);
    if name.ends_with(":latest") || !name.contains(':') { "Always" } else { "IfNotPresent" }
}

/// Whether an autoscaler's policies for one direction are those that it has without any.
pub(super) fn are_default_policies(is_upward: bool, policies: Node<'_>) -> bool {
    let four_pods = ["Pods", "4", "15"];
    let all_pods = ["Percent", "100", "15"];
    let stated = policies.items().map(|policy| {
        ["type", "value", "periodSeconds"].map(|key| peek(policy, key).unwrap_or(""))
    });
    if is_upward { stated.eq([four_pods, all_pods]) } else { stated.eq([all_pods]) }
}
