using System.Collections.Immutable;
using System.Globalization;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>Reads EndpointSlices from the API as one node sees them. Pure.</summary>
/// <param name="node">The node's name in EndpointSlices, which is the name of its Node object.</param>
/// <param name="zone">The label <c>topology.kubernetes.io/zone</c> of its Node object; null: it has none.</param>
public sealed class EndpointSliceReader(string node, string? zone)
{
    /// <returns>Null if nodes do not proxy the slice, or if it has no usable endpoint.</returns>
    public SliceDefinition? Read(EndpointSliceObject slice)
    {
        if (ServiceObjectReader.IsUnproxied(slice.Metadata) || slice.AddressType is not ("IPv4" or "IPv6")
            || slice.Metadata.Labels?.GetValueOrDefault(EndpointSliceObject.ServiceNameLabel) is not { Length: > 0 } service)
            return null;
        var problems = new List<ServiceProblem>();
        var isV6 = slice.AddressType == "IPv6";
        var ports = ReadPorts(slice, problems);
        var endpoints = ReadEndpoints(slice, isV6, problems);
        return (ports.IsEmpty || endpoints.IsEmpty) && problems.Count == 0 ? null : new SliceDefinition(service, isV6, ports, endpoints)
        {
            Problems = [.. problems.Take(ServiceObjectReader.MaxProblems)],
        };
    }

    private static ImmutableArray<PortDefinition> ReadPorts(EndpointSliceObject slice, List<ServiceProblem> problems)
    {
        var found = new List<PortDefinition>();
        // A port without a number means all ports, which no Service can use.
        foreach (var (index, port) in (slice.Ports ?? []).Index().Where(p => p.Item.Port is not null))
        {
            var (field, protocol, name) = ($"EndpointSlice {slice.Metadata.Name}, ports[{index}]", ServiceObjectReader.ProtocolOf(port), port.Name ?? "");
            if (protocol == 0)
                problems.Add(new ServiceProblem($"{field}.protocol", ServiceObjectReader.Truncate(port.Protocol!), "only TCP, UDP and SCTP are served"));
            else if (port.Port is not (> 0 and <= ushort.MaxValue and var number))
                problems.Add(new ServiceProblem($"{field}.port", ServiceObjectReader.FormatNumber(port.Port), "write a port from 1 to 65535"));
            else if (found.Exists(p => (p.Name, p.Protocol) == (name, protocol)))
                problems.Add(new ServiceProblem(field, ServiceObjectReader.Truncate(name),
                    "an earlier port has the same name and protocol, and that one is served"));
            else
                found.Add(new PortDefinition(name, protocol, (ushort)number));
        }
        return [.. found];
    }

    private ImmutableArray<EndpointDefinition> ReadEndpoints(EndpointSliceObject slice, bool isV6, List<ServiceProblem> problems)
    {
        var found = ImmutableArray.CreateBuilder<EndpointDefinition>();
        foreach (var (index, endpoint) in (slice.Endpoints ?? []).Index())
        {
            if (TraitsOf(endpoint) is not { } traits)
                continue;
            var text = endpoint.Addresses is [var first, ..] ? first : "";
            var problem = !IpAddress.TryParse(text, CultureInfo.InvariantCulture, out var address) || address.IsV6 != isV6
                ? $"not an {slice.AddressType} address"
                : SpecialAddress.NameOf(address);
            if (problem is null)
                found.Add(new EndpointDefinition(address, traits));
            else
                problems.Add(new ServiceProblem($"EndpointSlice {slice.Metadata.Name}, endpoints[{index}].addresses[0]", ServiceObjectReader.Truncate(text),
                    $"{problem}, so this endpoint is skipped"));
        }
        return found.DrainToImmutable();
    }

    /// <returns>Null if the endpoint is not serving.</returns>
    private EndpointTraits? TraitsOf(SliceEndpoint endpoint)
    {
        var conditions = endpoint.Conditions ?? new EndpointConditions();
        var isReady = conditions.Ready ?? true;
        if (!isReady && !(conditions.Terminating == true && conditions.Serving != false))
            return null;
        return (isReady ? EndpointTraits.IsReady : 0)
            | (endpoint.NodeName == node ? EndpointTraits.IsLocal : 0)
            | (TopologyHints.Of(endpoint)?.TraitsFor(node, zone) ?? 0);
    }
}
