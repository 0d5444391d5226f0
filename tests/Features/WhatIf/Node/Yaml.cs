namespace Fabric.Node.Tests.WhatIf;

/// <summary>Short ways to write manifests. Labels and lists are in YAML's flow style, without their brackets.</summary>
internal static class Yaml
{
    /// <summary>Its selector is <c>app: NAME</c>, which its pods have besides their other labels.</summary>
    public static string Workload(string name, string labels = "", string ports = "", string spec = "", string kind = "Deployment", string image = "app:1") =>
        $$"""
        ---
        apiVersion: apps/v1
        kind: {{kind}}
        metadata: {name: {{name}}}
        spec:
          {{spec}}
          selector: {matchLabels: {app: {{name}} } }
          template:
            metadata: {labels: {app: {{name}}, {{labels}} } }
            spec: {containers: [{name: main, image: "{{image}}", ports: [{{ports}}]}]}

        """;

    public static string Service(string name, string selector, string ports, string spec = "") =>
        $"---\n{{apiVersion: v1, kind: Service, metadata: {{name: {name}}}, spec: {{selector: {{{selector}}}, ports: [{ports}], {spec}}}}}\n";

    public static string Policy(string name, string selector, string spec, string metadata = "") =>
        $"---\n{{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {{name: {name}, {metadata}}}, "
        + $"spec: {{podSelector: {{matchLabels: {{{selector}}}}}, {spec}}}}}\n";

    /// <summary>The ingress rule of a policy that admits pods of its own namespace.</summary>
    public static string From(string labels, int port) => $"ingress: [{{from: [{{podSelector: {{matchLabels: {{{labels}}}}}}}], ports: [{{port: {port}}}]}}]";

    public static string Namespace(string name, string labels) =>
        $"---\n{{apiVersion: v1, kind: Namespace, metadata: {{name: {name}, labels: {{{labels}}}}}}}\n";

    public static string Custom(string kind, string name, string spec) =>
        $"---\n{{apiVersion: fabric.cni.dev/v1alpha1, kind: {kind}, metadata: {{name: {name}}}, spec: {{{spec}}}}}\n";
}
