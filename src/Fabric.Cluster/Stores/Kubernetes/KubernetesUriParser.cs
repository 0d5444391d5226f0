using System.Diagnostics.CodeAnalysis;
using Fabric.Kubernetes;

namespace Fabric.Cluster;

/// <summary>Parses the cluster store URI <c>kubernetes:[?KEY=VALUE[&amp;KEY=VALUE…]]</c>. Values are percent-decoded (RFC 3986, section 2.1).</summary>
internal static class KubernetesUriParser
{
    private static readonly string[] Keys = ["namespace", "kubeconfig", "context"];

    /// <param name="rest">What follows <c>kubernetes:</c>.</param>
    public static bool TryParse(string rest, [NotNullWhen(true)] out KubernetesTarget? target, [NotNullWhen(false)] out string? fault)
    {
        target = null;
        var values = new Dictionary<string, string>(StringComparer.Ordinal);
        fault = rest.Length == 0 ? null
            : rest[0] == '?' ? StoreQueryString.Parse(rest[1..], Keys, values)
            : "write its settings after a question mark, as in kubernetes:?namespace=fabric-system; the server is in the kubeconfig";
        fault ??= Validate(values);
        if (fault is not null)
            return false;
        target = new KubernetesTarget(values.GetValueOrDefault("namespace") ?? KubernetesTarget.DefaultNamespace,
            values.GetValueOrDefault("kubeconfig"), values.GetValueOrDefault("context"));
        return true;
    }

    private static string? Validate(Dictionary<string, string> values)
    {
        if (values.TryGetValue("namespace", out var ns) && !IsLabel(ns))
            return $"namespace={ns}: it must be at most 63 lowercase letters, digits or '-', and not begin or end with '-'";
        if (values.TryGetValue("kubeconfig", out var path) && !path.StartsWith('/'))
            return $"kubeconfig={path}: the path must be absolute";
        return values.ContainsKey("context") && !values.ContainsKey("kubeconfig")
            ? "context=NAME needs kubeconfig=PATH: the pod's own service account has no contexts"
            : null;
    }

    private static bool IsLabel(string text) => text.Length is > 0 and <= 63 && text[0] != '-' && text[^1] != '-'
        && text.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-');
}
