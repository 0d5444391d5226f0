using System.Text.RegularExpressions;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;

namespace Fabric.Compatibility.Agent;

/// <summary>Reads who may use the network of an ovn4nfv object. Its spec has no fields for that, so they are annotations.</summary>
internal static partial class Ovn4nfvAccessReader
{
    private const string SelectorKey = "fabric.cni.dev/namespace-selector", StaticAddressesKey = "fabric.cni.dev/allow-static-addresses";

    public static NetworkAccess Read(ObjectMeta metadata)
    {
        var access = new NetworkAccess($"the annotation {SelectorKey}", $"the annotation {StaticAddressesKey}")
        {
            OwnNamespace = metadata.Namespace,
        };
        var selector = metadata.Annotations?.GetValueOrDefault(SelectorKey)?.Trim();
        if (selector is not null && !SelectorRegex().IsMatch(selector))
            return access with { Fault = $"{access.SelectorField} must be a label selector such as 'team=red' or 'team in (red,blue)', not '{selector}'" };
        var isStatic = metadata.Annotations?.GetValueOrDefault(StaticAddressesKey);
        if (isStatic is not (null or "true" or "false"))
            return access with { Fault = $"{access.StaticAddressesField} must be 'true' or 'false', not '{isStatic}'" };
        return access with
        {
            Selector = selector is null ? null : SelectorText.ReadLabels(selector),
            StaticAddresses = isStatic is null ? null : isStatic == "true",
        };
    }

    [GeneratedRegex($@"\A(?:{SelectorText.LabelsPattern})?\z")]
    private static partial Regex SelectorRegex();
}
