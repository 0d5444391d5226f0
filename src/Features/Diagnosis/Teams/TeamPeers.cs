using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>The pods and Services that a namespace had connections with in the time range. Its users (the team) can see no others.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class TeamPeers(IReadOnlyCollection<TrafficRecord> records)
{
    private readonly ILookup<IpAddress, (TrafficEnd End, TrafficRecord Record)> _pods = records
        .SelectMany(record => new[] { record.Flow.Source, record.Flow.Target }, (record, end) => (End: end, Record: record))
        .Where(contact => contact.End.Kind == TrafficEndKind.Pod).ToLookup(contact => contact.End.Address);

    public IEnumerable<NodeName> Nodes => _pods.SelectMany(group => group, (_, contact) => contact.End.Node).OfType<NodeName>().Distinct();

    public bool HasPod(ConnectionEnd pod, IpAddress address) => _pods[address].Any(contact => contact.End.IsUnnamed
        ? contact.Record.Flow.Network == pod.Network && IsDuring(contact.Record, pod.Period)
        : $"{contact.End}" == pod.Pod);

    /// <summary>Whether the team's own records include this flow. It identifies flows that another node recorded without the pod's name.</summary>
    public bool HasFlow(TrafficFlow flow, OutcomeCount attempts) => _pods[flow.Source.Address].Any(contact =>
        KeyOf(contact.Record.Flow) == KeyOf(flow) && IsDuring(contact.Record, new Period(attempts.First, attempts.Last)));

    public bool HasLeg(ClientRoute route, Leg leg) => _pods[route.Source].Any(contact =>
        KeyOf(contact.Record.Flow) == (route.Client.Network, route.Source, leg.Address, (byte)route.Protocol, leg.Port)
        && IsDuring(contact.Record, leg.Period));

    /// <summary>Whether a record involves the Service. For headless Services and denials behind kube-proxy, records have only the endpoint.</summary>
    public bool HasService(ServiceTimeline service)
    {
        var endpoints = service.Endpoints.ToLookup(endpoint => endpoint.Address, endpoint => endpoint.Period);
        var nodePorts = service.Versions.SelectMany(version => version.Service.Ports, (_, port) => port.NodePort).Where(port => port > 0).ToHashSet();
        return records.Any(record => service.IsAddressedBy(record.Flow) || IsToNodePort(record.Flow)
            || record.Flow.Service is null && endpoints[record.Flow.Target.Address].Any(period => IsDuring(record, period)));

        bool IsToNodePort(TrafficFlow flow) =>
            flow is { Service: not null } or { Target.Kind: TrafficEndKind.Node } && nodePorts.Contains(flow.Service?.Port ?? flow.Port);
    }

    private static bool IsDuring(TrafficRecord record, Period period) =>
        period.Overlaps(new Period(record.First - Attempt.Tolerance, record.Last + Attempt.Tolerance));

    private static (NetworkName?, IpAddress, IpAddress, byte, ushort) KeyOf(TrafficFlow flow) =>
        (flow.Network, flow.Source.Address, flow.Target.Address, flow.Protocol, flow.Port);
}
