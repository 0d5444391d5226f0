using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>A packet between two names. A trace needs one pod or address at each end.</summary>
/// <param name="Protocol">Null for the default.</param>
internal sealed record NamedPacket(EndpointName Source, EndpointName Target, string? Protocol, bool IsEstablished)
{
    /// <summary>Whether the destination's namespace is that of the source pod.</summary>
    public bool InheritsNamespace { get; init; }

    /// <inheritdoc cref="NameSelection.KindError"/>
    public CommandException? SourceKindError { get; init; }

    /// <summary>Whether both names may be pods, Services or addresses as they stand, which a node's state knows without a lookup.</summary>
    public bool IsLiteral => IsLiteralName(Source) && IsLiteralName(Target) && !(InheritsNamespace && Source.Address is not null && Target.Address is null);

    /// <summary>The packet whose ends are the names as they stand.</summary>
    /// <exception cref="CommandException">The protocol and the port don't fit.</exception>
    public PacketQuery ToLiteralQuery() => PacketDescription.Parse(LiteralOf(Source), LiteralOf(Target), Protocol, Target.Port, IsEstablished);

    /// <summary>Looks up both names. One that is not found stays as it stands, because a node's state may still know it.</summary>
    /// <returns>The packet, and the error to report if the nodes don't know its ends either.</returns>
    /// <exception cref="CommandException">A name is not found and can't be a pod's, or the Service has no such port.</exception>
    public async Task<(PacketQuery Query, CommandException? NotFound)> ResolveAsync(INameLookup lookup)
    {
        CommandException? notFound = null;
        var source = await FindAsync(Source, isTarget: false, null);
        var client = source?.Instances[0];
        var targetName = InheritsNamespace && client?.Pod is { } pod ? Target with { Namespace = pod.Split('/')[0] } : Target;
        var target = targetName.Address is null ? await FindAsync(targetName, isTarget: true, source) : null;
        // Between two pods of one workload, the packet goes from one to another.
        var server = target?.Instances.OrderBy(instance => (!instance.IsCurrent, instance.Pod is not null && instance.Pod == client?.Pod)).First();

        var sourceAddresses = Source.Address is { } own ? [own] : client?.HostSources.AddRange(client.Addresses) ?? [];
        var targetAddresses = targetName.Address is { } given ? [given] : server?.Addresses ?? [];
        var isV6 = sourceAddresses.Select(address => address.IsV6).Intersect(targetAddresses.Select(address => address.IsV6)).DefaultIfEmpty().Min();
        var from = Source.Address is not null || client is null ? LiteralOf(Source) : Choose(source!, client, sourceAddresses, isV6);
        var to = server is null ? LiteralOf(targetName) : Choose(target!, server, targetAddresses, isV6);
        var (protocol, port) = ChoosePort(target);
        return (PacketDescription.Parse(from, to, protocol, port, IsEstablished), notFound);

        async Task<NamedObject?> FindAsync(EndpointName name, bool isTarget, NamedObject? asker)
        {
            try
            {
                var found = await lookup.ResolveAsync(name, mayBeService: isTarget, asker);
                return found.Instances.RemoveAll(instance => instance is { Pod: null, Addresses: [] }) is [_, ..] instances
                    ? found with { Instances = instances }
                    : throw new CommandException(ExitCode.Failure, $"{found.Name} has no address: name a pod or an address") { IsNotFound = true };
            }
            catch (CommandException e) when (e.IsNotFound && (name.Kind is EndpointKind.Any or EndpointKind.Service || name.PodKeys.Any()))
            {
                notFound ??= e;
                return null;
            }
        }
    }

    private static bool IsLiteralName(EndpointName name) => name.Kind is EndpointKind.Any or EndpointKind.Address;

    private static string LiteralOf(EndpointName name) => name.Kind switch
    {
        EndpointKind.Address => name.Name,
        EndpointKind.Any or EndpointKind.Pod or EndpointKind.Service => $"{name.Namespace}/{name.Name}",
        _ => $"{name.KindPrefix ?? name.Namespace}/{name.Name}",
    };

    /// <returns>The pod as NAMESPACE/NAME, or an address.</returns>
    private static string Choose(NamedObject found, NamedInstance instance, IEnumerable<IpAddress> addresses, bool isV6)
    {
        var chosen = instance.Pod ?? $"{addresses.OrderBy(address => address.IsV6 != isV6).First()}";
        var count = found.Instances.Where(other => other.IsCurrent).DistinctBy(other => other.Pod ?? $"{other.Addresses[0]}").Count();
        if (count > 1)
            ProgressLine.WriteMessage($"fabric: tracing {chosen}, one of {count} {(instance.Pod is null ? "addresses" : "pods")} of {found.Name}");
        return chosen;
    }

    /// <summary>A Service has no ping, and translates only its own ports.</summary>
    private (string? Protocol, ushort? Port) ChoosePort(NamedObject? target)
    {
        if (target is not { Ports: [_, ..] ports })
            return (Protocol, Target.Port);
        var protocol = Protocol is null or "icmp" ? (PacketProtocol?)null : PacketDescription.ParseProtocol(Protocol);
        var matching = ports.Where(port => port.Port == (Target.Port ?? port.Port) && port.Protocol == (protocol ?? port.Protocol));
        // With a port, TCP is the default.
        if (matching.OrderBy(port => Target.Port is not null && port.Protocol != PacketProtocol.Tcp).ToList() is [var first, ..])
            return ($"{first.Protocol}", first.Port);
        var known = string.Join(", ", ports.Select(port => $"{port.Port}/{port.Protocol.ToString().ToLowerInvariant()}"));
        throw new CommandException(ExitCode.Failure, $"{target.Name} has no such port: use one of {known}") { IsNotFound = true };
    }
}
