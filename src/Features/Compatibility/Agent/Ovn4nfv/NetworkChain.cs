using System.Collections.Immutable;
using System.Globalization;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>The spec of a NetworkChaining object: traffic between the networks at its ends passes through a sequence of pods.</summary>
/// <param name="Namespace">The namespace of the chain's pods.</param>
/// <param name="Hops">Their label selectors, from left to right.</param>
/// <param name="InnerNetworks">The network between each pair of pods, as named in the object.</param>
/// <param name="HeadNetwork">The pod-only network before the first pod; null if <paramref name="Left"/> lists all networks at that end.</param>
/// <param name="TailNetwork">Likewise, after the last pod.</param>
public sealed record NetworkChain(string Namespace, ImmutableArray<string> Hops, ImmutableArray<string> InnerNetworks, string? HeadNetwork, string? TailNetwork,
    ImmutableArray<ChainEnd> Left, ImmutableArray<ChainEnd> Right)
{
    private const string Path = "spec.routingSpec";
    private const string ExpectedFormat = "alternating pod labels and network names, like app=slb,dync-net1,app=ngfw";

    /// <exception cref="FormatException">A value is wrong; the message names its path.</exception>
    public static NetworkChain Read(Ovn4nfvObject stored)
    {
        ArgumentNullException.ThrowIfNull(stored);
        var spec = stored.Spec ?? new Ovn4nfvSpec();
        if (spec.ChainType != "Routing")
            throw new FormatException($"spec.chainType must be Routing, not '{spec.ChainType}'");
        var routing = spec.RoutingSpec ?? throw new FormatException($"{Path} is missing");
        ImmutableArray<string> parts = [.. (routing.NetworkChain ?? "").Split(',', StringSplitOptions.TrimEntries)];
        var hasEnds = IsNetwork(parts[0]) && parts.Length > 2;
        if (hasEnds && !IsNetwork(parts[^1]))
            throw new FormatException($"{Path}.networkChain must end with a network, as it begins with one, not with '{parts[^1]}'");
        var inner = hasEnds ? parts[1..^1] : parts;
        for (var i = 0; i < inner.Length; i++)
        {
            if (IsNetwork(inner[i]) != (i % 2 == 1) || !IsNetwork(inner[i]) && !IsLabel(inner[i]) || i == inner.Length - 1 && i % 2 == 1)
                throw new FormatException($"{Path}.networkChain must be {ExpectedFormat}, not '{routing.NetworkChain}': see '{inner[i]}'");
        }
        var (leftKey, rightKey) = (routing.Left is null ? "leftNetwork" : "left", routing.Right is null ? "rightNetwork" : "right");
        var (left, right) = (ReadEnds(leftKey, routing.Left ?? routing.LeftNetwork), ReadEnds(rightKey, routing.Right ?? routing.RightNetwork));
        if (!hasEnds && !(left.Any(e => e.HasNetwork) && right.Any(e => e.HasNetwork)))
        {
            throw new FormatException($"{Path}.{(left.Any(e => e.HasNetwork) ? rightKey : leftKey)} must have an element with subnet or networkName, "
                + "unless networkChain begins and ends with a network");
        }
        return new NetworkChain(string.IsNullOrEmpty(routing.Namespace) ? stored.Metadata.Namespace! : routing.Namespace,
            [.. inner.Where((_, i) => i % 2 == 0)], [.. inner.Where((_, i) => i % 2 == 1)],
            hasEnds ? parts[0] : null, hasEnds ? parts[^1] : null, left, right);
    }

    /// <summary>Whether a chain element is a network. ovn4nfv lists networks by name; its successor Nodus selects them by the label <c>net</c>.</summary>
    private static bool IsNetwork(string part) =>
        part.StartsWith("net=", StringComparison.Ordinal) || part.Length > 0 && !part.Contains('=', StringComparison.Ordinal);

    /// <summary>Whether the API server accepts the text as a label selector.</summary>
    private static bool IsLabel(string part) => part.Split('=') is [{ Length: > 0 }, { Length: > 0 }]
        && part.All(c => char.IsAsciiLetterOrDigit(c) || "=-_./".Contains(c, StringComparison.Ordinal));

    private static ImmutableArray<ChainEnd> ReadEnds(string name, ImmutableArray<Ovn4nfvChainEnd>? ends) =>
        [.. (ends ?? []).Select((e, i) => ReadEnd(string.Create(CultureInfo.InvariantCulture, $"{Path}.{name}[{i}]"), e))];

    private static ChainEnd ReadEnd(string path, Ovn4nfvChainEnd end)
    {
        NetworkName? network = null;
        Cidr? subnet = null;
        IpAddress? gateway = null;
        if (!string.IsNullOrEmpty(end.NetworkName))
        {
            network = NetworkName.TryParse(end.NetworkName, CultureInfo.InvariantCulture, out var name)
                ? name : throw new FormatException($"{path}.networkName can't be '{end.NetworkName}'");
        }
        if (!string.IsNullOrEmpty(end.Subnet))
        {
            subnet = Cidr.TryParse(end.Subnet, CultureInfo.InvariantCulture, out var cidr) && !cidr.IsV6
                ? cidr : throw new FormatException($"{path}.subnet must be ADDRESS/PREFIX with the host bits zero, like 172.30.10.0/24, not '{end.Subnet}'");
        }
        if (!string.IsNullOrEmpty(end.GatewayIp))
        {
            gateway = IpAddress.TryParse(end.GatewayIp, CultureInfo.InvariantCulture, out var address) && !address.IsV6
                ? address : throw new FormatException($"{path}.gatewayIp must be an IPv4 address, not '{end.GatewayIp}'");
        }
        return new ChainEnd(
            path, network, subnet, gateway, end.PodSelector?.ValidateOrNull($"{path}.podSelector"),
            end.NamespaceSelector?.ValidateOrNull($"{path}.namespaceSelector"));
    }
}

/// <summary>One end of a chain: a network, pods that use the chain, or both.</summary>
/// <param name="Path">The field path in the object.</param>
/// <param name="Network">The network's name in the object; null if unset.</param>
/// <param name="Subnet">The network's subnet, which takes precedence over the name; null if unset.</param>
/// <param name="Gateway">A gateway on that network; null if unset.</param>
/// <param name="PodSelector">Selects the pods that send traffic into the chain; null selects none.</param>
/// <param name="NamespaceSelector">Selects the namespaces of those pods; null selects all.</param>
public sealed record ChainEnd(
    string Path, NetworkName? Network, Cidr? Subnet, IpAddress? Gateway, ObjectSelector? PodSelector, ObjectSelector? NamespaceSelector)
{
    /// <summary>Whether this end names a network; otherwise it only selects pods.</summary>
    public bool HasNetwork => Network is not null || Subnet is not null;
}
