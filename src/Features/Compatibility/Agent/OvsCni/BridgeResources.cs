using System.Text.RegularExpressions;

namespace Fabric.Compatibility.Agent;

/// <summary>
/// How Open vSwitch's bridges appear among a Node's resources: <c>status.capacity["PREFIX/BRIDGE"]</c>, so that pods that need a
/// bridge are scheduled to nodes that have it.
/// </summary>
/// <remarks>Resources with another prefix belong to other components.</remarks>
/// <param name="Prefix">A prefix that <see cref="PrefixFault"/> accepts.</param>
/// <param name="Capacity">The number of pod interfaces per bridge; at least 1.</param>
public sealed partial record BridgeResources(string Prefix = BridgeResources.DefaultPrefix, long Capacity = BridgeResources.DefaultCapacity)
{
    /// <summary>The prefix of ovs-cni's marker, which network attachment definitions name in k8s.v1.cni.cncf.io/resourceName.</summary>
    public const string DefaultPrefix = "ovs-cni.network.kubevirt.io";

    /// <summary>The capacity that ovs-cni's marker writes.</summary>
    public const long DefaultCapacity = 1000;

    /// <summary>Why a prefix is invalid, as a clause; null if it is a DNS subdomain (RFC 1123) that Kubernetes does not reserve.</summary>
    public static string? PrefixFault(string prefix)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        if (prefix.Length > 253 || !Subdomain().IsMatch(prefix))
            return "must be a DNS subdomain like example.com, in lower case";
        return prefix.EndsWith("kubernetes.io", StringComparison.Ordinal)
            ? "must not end in kubernetes.io: such resources are Kubernetes' own"
            : null;
    }

    [GeneratedRegex(@"\A[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*\z", RegexOptions.CultureInvariant)]
    private static partial Regex Subdomain();
}
