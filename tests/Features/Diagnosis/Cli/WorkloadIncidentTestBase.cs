using System.Collections.Immutable;
using Fabric.Diagnosis;
using Fabric.FlowRecords;
using Fabric.History.Tests;
using Fabric.History.Tests.Traffic;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Cli.Tests;

/// <summary>Adds further pods, flows, policies and a Service to the two nodes.</summary>
public abstract class WorkloadIncidentTestBase : RecordedIncidentTestBase
{
    private protected const string Successor = "web-7d9f8c6b54-m8t2z", FormerPod = "api-5c7d9f8b64-k2x4v", NewRevision = "api-68b7c9d5f4-q8w2z";

    private readonly Dictionary<NodeName, long> _lastEvidence = [];

    private protected static ServiceRecord DbService { get; } =
        new("shop", "db", [Services.ServiceAddress.Parse("10.96.0.9")], [new PortRecord("", PortRange.Tcp, 80)], "app=db");

    private protected static PolicyRef Lock { get; } = new("NetworkPolicy", "shop", "lock");

    private protected void PassMinutes(double minutes) => Clock.Pass(TimeSpan.FromMinutes(minutes));

    private protected async Task<TrafficEnd> StartAsync(WrittenNode node, string pod)
    {
        await node.AttachAsync($"shop/{pod}");
        var port = node.State.Ports.Values.Single(port => port.Stage == Entities.PortStage.Ready && $"{port.Request!.Pod}" == $"shop/{pod}");
        var end = Flows.Pod(pod, $"{port.Addresses.Single().Address}", node.Name);
        RecordLabels(node, end);
        return end;
    }

    private protected void RecordLabels(WrittenNode node, TrafficEnd pod)
    {
        using var writer = OpenRecords(node);
        writer.Write([], [], Clock.Now, new RecordedPod("shop", pod.Pod!, Workloads.ParseSelector(pod.Labels), [pod.Address],
            ImmutableSortedDictionary<string, ImmutableArray<IpAddress>>.Empty, [], Clock.Now, Clock.Now));
    }

    /// <summary>Records attempts at the present time, on the first node.</summary>
    private protected void Record(TrafficOutcome outcome, long count, params IEnumerable<TrafficFlow> flows)
    {
        var outcomes = TrafficOutcomes.Of(outcome, new OutcomeCount(count, Clock.Now, Clock.Now));
        Write(NodeA, [.. flows.Select(flow => Flows.Record(flow, count, NodeA.Name, Clock.Now) with { Outcomes = outcomes })]);
        Write(NodeB, []);
    }

    /// <summary>Records attempts that the first node saw unanswered, and the second one denied.</summary>
    private protected void RecordDenied(TrafficFlow flow, long count = 3)
    {
        Record(TrafficOutcome.Unanswered, count, flow);
        Write(NodeB, [Flows.Record(flow with { Service = null, Ingress = Flows.Denial }, count, NodeB.Name, Clock.Now)]);
    }

    private protected void Write(WrittenNode node, TrafficRecord[] records, params TrafficLoss[] losses)
    {
        using var writer = OpenRecords(node);
        writer.Write(records, losses, Clock.Now.AddSeconds(5));
    }

    private protected Task RecordAsync(WrittenNode node, EvidenceRecorded e) => WrittenFeatureJournal.AppendAsync(
        EvidenceJournal.Instance, node, _lastEvidence[node.Name] = _lastEvidence.GetValueOrDefault(node.Name) + 1, Clock.Next(), e);

    private protected Task RecordServiceAsync(ServiceRecord service, params EndpointRecord[] endpoints) => RecordAsync(NodeA, EvidenceRecorded.Empty with
    {
        Services = [service], Slices = [new SliceRecord("shop", "db-1", "db", [new PortRecord("", PortRange.Tcp, 5432)], [.. endpoints])], HasServices = true,
    });

    /// <summary>The Service's working endpoint, a pod of the Deployment api, is replaced by one that refuses connections.</summary>
    /// <param name="listeners">Null if the new pod's sockets were not read.</param>
    private protected async Task ReplaceServerAsync(string pod, int ageSeconds, Diagnosis.Listener[]? listeners, string formerPod = FormerPod)
    {
        var former = await StartAsync(NodeB, formerPod);
        await RecordServiceAsync(DbService, Ready(former));
        PassMinutes(1);
        Record(TrafficOutcome.Established, 3, Flow with { Target = former, Service = Flows.Service });
        PassMinutes(1);
        var successor = await StartAsync(NodeB, pod);
        await RecordServiceAsync(DbService, Ready(successor));
        await NodeB.DetachAsync($"shop/{formerPod}");
        Clock.Pass(TimeSpan.FromSeconds(ageSeconds));
        Record(TrafficOutcome.Refused, 3, Flow with { Target = successor, Service = Flows.Service });
        if (listeners is not null)
            await RecordAsync(NodeB, EvidenceRecorded.Empty with { Scans = [new ListenerScan(Clock.Now, successor.Address, [.. listeners])] });
    }

    /// <summary>Records a state of db-0.</summary>
    private protected Task RecordPodAsync(Func<PodRecord, PodRecord> change) =>
        RecordAsync(NodeB, EvidenceRecorded.Empty with { Pods = [change(new PodRecord(Clock.Now, "shop", "db-0"))] });

    private protected static EndpointRecord Ready(TrafficEnd pod) => new(pod.Address, EndpointState.Ready);

    /// <summary>Creates the NetworkPolicy lock, which isolates a pod of the second node.</summary>
    private protected async Task LockAsync(string pod = "db-0", PolicyRule? rule = null, params PeerSetChanged[] sets)
    {
        await RecordAsync(NodeB, EvidenceRecorded.Empty with { Changes = [new ObjectChange(Clock.Now, $"{Lock}", ObjectChange.Created, [], "helm")] });
        await SelectAsync(pod, $"{Lock} was created", rule, sets);
    }

    /// <summary>Applies the NetworkPolicy lock to a pod of the second node.</summary>
    private protected Task SelectAsync(string pod, string reason, PolicyRule? rule = null, params PeerSetChanged[] sets)
    {
        var isolated = new PodPolicies("shop", pod, null, AwaitsPolicies: false, true, false, rule is null ? [] : [new AppliedRule(rule.Id)])
        {
            IngressPolicies = [Lock],
        };
        return NodeB.ChangePoliciesAsync(new PoliciesChanged(reason, rule is null ? [] : [rule], [], [.. sets], [], [isolated], []));
    }

    /// <param name="peers">Null for all.</param>
    private protected static PolicyRule Allow(string port, string? peers = null) =>
        SamplePolicies.Rule(1, Lock, "ingress[0]", PolicyTier.NetworkPolicy, 0, PolicyAction.Accept, peers is null ? null : [peers], [port]);
}
