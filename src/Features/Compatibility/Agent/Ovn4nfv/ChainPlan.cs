using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>
/// A service function chain resolved to its current pods: the networks that each pod connects, and its routes. IPv4 only, as in Nodus (ovn4nfv).
/// </summary>
/// <param name="Name">The object, as NAMESPACE/NAME.</param>
/// <param name="Networks">From left to right: the networks before the first pod, the one between each pair of pods, and those after the last pod.</param>
/// <param name="Hops">The pods, one fewer than there are elements of <paramref name="Networks"/>.</param>
/// <param name="DefaultGateway">The gateway at the right end for all other destinations; null if there is none.</param>
public sealed record ChainPlan(
    string Name, ImmutableArray<ImmutableArray<ChainNetwork>> Networks, ImmutableArray<ChainPod> Hops, IpAddress? DefaultGateway)
{
    private static readonly Cidr s_defaultRoute = new(IpAddress.V4(0), 0);

    /// <param name="name">The object, as NAMESPACE/NAME.</param>
    /// <param name="networkByName">Finds a network by its name or label in the chain; null if there is none.</param>
    /// <param name="networkBySubnet">Finds a network by its subnet; null if there is none.</param>
    /// <param name="podsOf">The running pods that match a label selector, oldest first.</param>
    /// <exception cref="FormatException">The chain refers to an object that does not exist; the message names the field and the value.</exception>
    public static ChainPlan Of(
        string name, NetworkChain chain, Func<string, ChainNetwork?> networkByName, Func<Cidr, ChainNetwork?> networkBySubnet,
        Func<string, IReadOnlyList<ChainPod>> podsOf)
    {
        ArgumentNullException.ThrowIfNull(chain);
        const string Field = "spec.routingSpec.networkChain";
        ImmutableArray<ImmutableArray<ChainNetwork>> networks =
        [
            EndNetworks(chain.HeadNetwork, chain.Left),
            .. chain.InnerNetworks.Select(b => ImmutableArray.Create(RequireNetwork(b))),
            EndNetworks(chain.TailNetwork, chain.Right),
        ];
        // Take the oldest matching pod: there are two during a rolling update.
        ImmutableArray<ChainPod> hops =
        [
            .. chain.Hops.Select(h => podsOf(h) is [var pod, ..] ? pod
                : throw new FormatException($"{Field} passes through '{h}', and no running pod of namespace {chain.Namespace} has this label")),
        ];
        for (var i = 0; i < hops.Length; i++)
        {
            if (networks[i].Concat(networks[i + 1]).FirstOrDefault(n => hops[i].InterfaceOn(n) is null) is { } missing)
            {
                throw new FormatException($"{Field} passes through '{chain.Hops[i]}', and pod {hops[i]} has no interface on network {missing.Name}: "
                    + "name it in the pod's annotation k8s.plugin.opnfv.org/nfn-network");
            }
        }
        return new ChainPlan(name, networks, hops, chain.Right.Where(e => e.HasNetwork).Select(e => e.Gateway).FirstOrDefault(g => g is not null));

        ChainNetwork RequireNetwork(string part) => networkByName(part) ?? throw new FormatException($"{Field} names '{part}', and there is no such network");

        ImmutableArray<ChainNetwork> EndNetworks(string? named, ImmutableArray<ChainEnd> ends) =>
        [
            .. named is null ? [] : new[] { RequireNetwork(named) },
            .. ends.Where(e => e.HasNetwork).Select(ResolveEnd),
        ];

        // ovn4nfv matches by subnet and ignores the name. Its own demo has the names of the two ends swapped.
        ChainNetwork ResolveEnd(ChainEnd end)
        {
            var named = end.Network is { } givenName ? networkByName(givenName.Value) : null;
            var resolved = end.Subnet is not { } subnet || named?.Subnet.Overlaps(subnet) == true ? named : networkBySubnet(subnet);
            // The lookups find only ovn4nfv's networks. Assume that an unknown name with a subnet is a network of Fabric's own CRD.
            if (resolved is null && named is null && end is { Network: { } endName, Subnet: { } addresses })
                resolved = new ChainNetwork(endName, addresses);
            if (resolved is null)
            {
                throw new FormatException(end.Subnet is { } unknownSubnet ? $"{end.Path}.subnet is {unknownSubnet}, and no network has these addresses"
                    : $"{end.Path}.networkName is '{end.Network}', and there is no such network");
            }
            return end.Gateway is not { } gateway || resolved.Subnet.Contains(gateway) ? resolved
                : throw new FormatException(
                    $"{end.Path}.gatewayIp must be an address of network {resolved.Name}, which has {resolved.Subnet}, not '{gateway}'");
        }
    }

    /// <summary>The pods that forward other pods' packets, for each network on which they do so.</summary>
    public IEnumerable<(NetworkName Network, TransitPod Transit)> Transits()
    {
        for (var i = 0; i < Hops.Length; i++)
        {
            foreach (var network in Networks[i].Concat(Networks[i + 1]))
            {
                var (hop, nic) = (Hops[i], Hops[i].InterfaceOn(network)!);
                ImmutableArray<Cidr> sources = DefaultGateway is null
                    ? [.. Networks.SelectMany(n => n).Where(n => n.Name != network.Name).Select(n => n.Subnet).Distinct().Order()]
                    : [s_defaultRoute];
                yield return (network.Name, new TransitPod(Name, hop.ToString(), hop.Node, nic.Mac, nic.Address, sources));
            }
        }
    }

    /// <summary>The routes of a pod in the chain, grouped by outgoing network.</summary>
    public ILookup<NetworkName, PodRoute> RoutesOf(int hop)
    {
        var routes = new List<(NetworkName Network, PodRoute Route)>();
        for (var i = 0; i < Networks.Length; i++)
        {
            if (i != hop && i != hop + 1)
                routes.AddRange(Networks[i].Select(n => RouteVia(i < hop ? hop : hop + 1, i < hop ? hop - 1 : hop + 1, n.Subnet)));
        }
        if (DefaultGateway is { } gateway)
        {
            routes.Add(hop == Hops.Length - 1
                ? (Networks[^1].First(n => n.Subnet.Contains(gateway)).Name, new PodRoute(s_defaultRoute, gateway))
                : RouteVia(hop + 1, hop + 1, s_defaultRoute));
        }
        return routes.ToLookup(r => r.Network, r => r.Route);

        // Between two pods there is one network.
        (NetworkName, PodRoute) RouteVia(int networkIndex, int next, Cidr destination) =>
            (Networks[networkIndex][0].Name, new PodRoute(destination, Hops[next].InterfaceOn(Networks[networkIndex][0])!.Address));
    }

    /// <summary>The routes that send an end pod's traffic into the chain.</summary>
    /// <param name="network">The pod's network, which is at one end of the chain.</param>
    public ImmutableArray<PodRoute> EntryRoutes(ChainNetwork network, bool isLeft)
    {
        var first = Hops[isLeft ? 0 : ^1].InterfaceOn(network)!.Address;
        return
        [
            .. Networks.SelectMany(n => n).Where(n => n.Name != network.Name && (!isLeft || !Networks[0].Contains(n)))
                .Select(n => new PodRoute(n.Subnet, first)),
            .. isLeft && DefaultGateway is not null ? [new PodRoute(s_defaultRoute, first)] : ImmutableArray<PodRoute>.Empty,
        ];
    }
}

/// <summary>A network of a chain, with its IPv4 addresses.</summary>
public sealed record ChainNetwork(NetworkName Name, Cidr Subnet);

/// <summary>A pod in a chain, as read from the API server.</summary>
/// <param name="Interfaces">Its secondary interfaces.</param>
public sealed record ChainPod(string Namespace, string Name, string Uid, NodeName Node, ImmutableArray<ChainInterface> Interfaces)
{
    /// <summary>Its interface on the network; null if it has none.</summary>
    public ChainInterface? InterfaceOn(ChainNetwork network) => Interfaces.FirstOrDefault(i => network.Subnet.Contains(i.Address));

    public override string ToString() => $"{Namespace}/{Name}";
}

/// <param name="Address">Its IPv4 address.</param>
public sealed record ChainInterface(IpAddress Address, MacAddress Mac);
