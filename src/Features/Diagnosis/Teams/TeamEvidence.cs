using System.Collections.Immutable;
using System.Diagnostics;
using Fabric.CommandLine;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>
/// Filters the input of <c>fabric why</c> for a namespace-scoped user (a team). The analysis gets only this, so its output can't reveal anything else.
/// </summary>
/// <param name="contacts">The pods and Services of other namespaces that the team may see, because it had connections with them.</param>
internal sealed class TeamEvidence(TeamScope team, TeamPeers contacts)
{
    private readonly TeamFlows _flows = new(team);

    public TeamScope Scope => team;

    public TeamPeers Contacts => contacts;

    public T Filter<T>(T result, EvidenceQuery query) => (T)(object)(result switch
    {
        AddressList addresses => addresses,
        PodList list => new PodList(FilterPods(list.Pods, query)),
        NodeEvidence node => FilterNode(node, query),
        NodeAttempts attempts => FilterAttempts(attempts),
        ResolvedName name => new ResolvedName([.. name.Answers.Where(IsOwn)]),
        ServiceTimeline service => FilterService(service, query),
        _ => throw new UnreachableException($"{typeof(T).Name} has no view for teams"),
    });

    /// <summary>Reduces another namespace's Service to what is needed to find its endpoints. Its name is kept only if the team's query used it.</summary>
    private static ServiceTimeline RedactService(ServiceTimeline timeline, string? queriedName)
    {
        var name = queriedName ?? timeline.Versions[^1].Service.Addresses.Select(a => $"{a.Address}").FirstOrDefault("(headless)");
        var portNames = timeline.Versions.SelectMany(version => version.Service.Ports, (_, port) => port.Name).Distinct().ToList();
        var versions = from version in timeline.Versions
                       let service = version.Service
                       select new ServiceVersion(version.Period, new ServiceRecord(
                           service.Namespace, name, service.Addresses, [.. service.Ports.Select(PortOf)],
                           InternalPolicy: service.InternalPolicy, ExternalPolicy: service.ExternalPolicy, SourceRanges: service.SourceRanges));
        var endpoints = timeline.Endpoints.Select(e => new EndpointPeriod(e.Period, e.Address, e.State, e.Port is null ? null : PortOf(e.Port), e.Hints));
        return new ServiceTimeline(timeline.RecordedSince, [.. versions], [.. endpoints], [], []);

        PortRecord PortOf(PortRecord port) => new($"{portNames.IndexOf(port.Name)}", port.Protocol, port.Port, port.NodePort);
    }

    private bool IsOwn(ResolvedAddress answer) => team.Owns(answer.Pod) && answer.Period.From >= team.Since && !(answer.PodCreated < team.Since);

    private ImmutableArray<ConnectionEnd> FilterPods(ImmutableArray<ConnectionEnd> pods, EvidenceQuery query)
    {
        // A pod that predates the namespace belongs to an earlier namespace with the same name.
        var teamPods = pods.Where(pod => team.Owns(pod.Pod) && !(pod.Created < team.Since) && (pod.Period.From >= team.Since || query.Since > team.Since));
        var peers = from pod in pods
                    where pod.Pod is not null && !team.Owns(pod.Pod)
                    let addresses = pod.Addresses.RemoveAll(address => !contacts.HasPod(pod, address))
                    where !addresses.IsEmpty
                    select new ConnectionEnd(pod.Node, Workloads.FromPodName(pod.Pod!), addresses, pod.Period, pod.Network);
        return [.. teamPods.Concat(peers).OrderBy(pod => pod.Period.From)];
    }

    private NodeEvidence FilterNode(NodeEvidence node, EvidenceQuery query)
    {
        var pods = FilterPods(node.Pods, query);
        var scans = node.Scans.Where(scan => IsOfTeamPod(scan.Pod, scan.At));
        var isEarlier = node.LabeledPods.Where(pod => pod.Namespace == team.Namespace && pod.Last >= team.Since).ToLookup(pod => pod.Created < team.Since);
        // A pod that was deleted by force may outlast its namespace, on a node that is cut off.
        var earlierNames = isEarlier[true].Select(pod => pod.Name).Except(isEarlier[false].Select(pod => pod.Name)).ToHashSet();
        var changes = node.Changes.RemoveAll(change => earlierNames.Any(name => change.Object == $"Pod {team.Namespace}/{name}"));
        return new NodeEvidence(pods, [.. isEarlier[false]], node.Faults, FilterChanges(changes), [.. scans])
        {
            Gaps = node.Gaps,
            FirewallDrops = [.. node.FirewallDrops.Where(drop => drop.At >= team.Since && IsOfTeamPod(drop.Pod, drop.At))],
            BridgeDrops = [.. node.BridgeDrops.Where(drop => drop.First >= team.Since && IsOfTeamPod(drop.Address, drop.Last))],
            RefusedPods = [.. node.RefusedPods.Where(pod => pod.Namespace == team.Namespace && pod.At >= team.Since && !earlierNames.Contains(pod.Name))],
            PodStates = [.. node.PodStates.Where(pod => pod.Namespace == team.Namespace && pod.At >= team.Since && !earlierNames.Contains(pod.Name))],
            Lags = node.Lags, RouteConflicts = node.RouteConflicts,
            Errors = [.. node.Errors.Where(error => error.First >= team.Since
                && (IsOfTeamPod(error.Address, error.Last) || error is { Address: null, Kind: NetworkErrorKind.NoSockets }))],
        };

        bool IsOfTeamPod(IpAddress? address, DateTimeOffset time) =>
            pods.Any(pod => team.Owns(pod.Pod) && address is { } known && pod.Addresses.Contains(known) && pod.Period.Contains(time));
    }

    private ImmutableArray<ObjectChange> FilterChanges(ImmutableArray<ObjectChange> changes) =>
    [
        .. changes.Where(change => change.At >= team.Since && change.Object.Split(' ') is [var kind, var name]
            && (team.Owns(name) || kind == "Namespace" && name == team.Namespace)),
    ];

    private NodeAttempts FilterAttempts(NodeAttempts node)
    {
        var flows = from flow in node.Flows
                    let buckets = flow.Buckets.RemoveAll(bucket => !IsVisible(flow.Flow, bucket.Attempts))
                    let failures = (flow.SocketFailures ?? []).RemoveAll(bucket => !IsVisible(flow.Flow, bucket.Attempts))
                    let tcp = (flow.Tcp ?? []).RemoveAll(bucket => !IsVisible(flow.Flow, new OutcomeCount(0, bucket.First, bucket.Last)))
                    where buckets.Length + failures.Length + tcp.Length > 0
                    select new FlowAttempts(_flows.Restrict(flow.Flow), buckets, failures, tcp);
        return new NodeAttempts(node.HasRecords, [.. flows])
        {
            Gaps = node.HasRecords ? node.Gaps : [EvidenceGap.Always("it has no readable flow records")], HasFaults = node.HasFaults,
        };
    }

    private bool IsVisible(TrafficFlow flow, OutcomeCount attempts) => attempts.First >= team.Since
        && (_flows.Includes(flow) || flow.Lookup is null && (flow.Source.IsUnnamed || flow.Target.IsUnnamed) && contacts.HasFlow(flow, attempts));

    /// <summary>Redacts or hides another namespace's Service. A hidden Service looks like one that does not exist.</summary>
    private ServiceTimeline FilterService(ServiceTimeline timeline, EvidenceQuery query) => timeline.Versions switch
    {
        [.., var last] when team.Owns(last.Service.Key) =>
            new ServiceTimeline(timeline.RecordedSince, timeline.Versions, timeline.Endpoints, FilterChanges(timeline.Changes), []),
        [_, ..] when contacts.HasService(timeline) => RedactService(timeline, query.Name),
        _ => new ServiceTimeline(timeline.RecordedSince, [], [], [],
            query.Namespaces.Contains(team.Namespace) ? [.. timeline.Suggestions.Where(team.Owns)] : []),
    };
}
