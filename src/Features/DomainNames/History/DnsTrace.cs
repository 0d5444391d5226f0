using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;
using Fabric.Policy;

namespace Fabric.DomainNames;

/// <summary>Adds DNS answers to <c>fabric trace</c> and <c>fabric why</c>.</summary>
internal sealed class DnsTrace : ITraceStep
{
    public IEnumerable<Flow> UnplannedFlows(NodeState state, FlowTables recorded)
    {
        if (state.Dns.Pods.IsEmpty || !state.Policies.HasDomains)
            return [];

        var all = DomainClauses.FromFlows(recorded.All, state.Policies);
        var cluster = InClusterAddresses.AsRecorded(state);
        return state.Dns.Pods.Where(pod => state.Ports.GetValueOrDefault(pod.Key) is { IsDesired: true }).SelectMany(pod => FlowsOf(pod.Key, pod.Value));

        IEnumerable<Flow> FlowsOf(AttachmentId attachment, PodAnswers answers)
        {
            var clauses = DomainClauses.ForPod(state.Ports[attachment].Request!.Pod!, state.Policies, all);
            var flows = new AddressFlows([.. state.Ports[attachment].Addresses.Select(a => a.Address)],
                (address, status) => answers.Find(address).Where(a => a.Status == status).SelectMany(clauses.Matching), cluster);
            return answers.ByAddress.Keys.SelectMany(address => flows.ForAddress(address));
        }
    }

    /// <summary>An intercepted DNS answer counts as delivered, because the agent forwards it.</summary>
    public PacketTrace AdjustTrace(PacketTrace trace)
    {
        if (trace is not { Verdict: TraceVerdict.Dropped, Steps: [.., { Table: (byte)DnsLayout.AnswerTable, Flow: { } hold } last] })
            return trace;

        var port = new Ovs.OpenFlow.OfPort((uint)last.Before[OxmField.Registers[CoreRegisters.OutPort]]);
        return trace with { Verdict = new TraceVerdict.Sent([new TraceOutput(port, last.After, hold)]) };
    }

    public PacketOutcome Explain(PacketOutcome outcome, Packet packet, TracedEndpoints ends) =>
        outcome is PacketOutcome.Dropped { PolicyVerdict: not null, Explanation: { } explanation } dropped
        && DnsExplanation.Of(dropped.Node, ends)?.Remedy is { } remedy
            ? dropped with { Explanation = explanation with { Remedy = remedy } } : outcome;

    public string? Describe(Flow flow, PastNode node, TracedEndpoints? ends) => flow.Cookie == DnsLayout.Cookie ? "the running agent" : null;

    public async Task<string?> GetNoteAsync(
        Exchange exchange, IReadOnlyDictionary<NodeName, NodeHistory> histories, DateTimeOffset at, CancellationToken cancellationToken) =>
        exchange is { Ends: { } ends, Packet.Hops: [{ Node: var node }, ..] } && DnsExplanation.Of(node, ends) is { } explanation
            ? await explanation.DescribeAsync(histories[node.Name], at, cancellationToken) : null;

    public bool IsAffectedBy(IEvent e, PastNode before, PastNode after, Exchange last, PacketQuery query) =>
        e is DnsAnswersChanged change && last.Ends is { Source: { } source } ends
        && (change.Gone.Contains(source)
            || change.Pods.Any(pod => pod.Attachment == source && pod.ContainsAddress(ends.Connection.Target)));

    /// <summary>The DNS answers that changed a verdict. One event has many answers, so the cause names only those of the packet.</summary>
    public CauseChain? CauseOf(VerdictFlip flip)
    {
        if (flip.Event.Event is not DnsAnswersChanged change || flip.After.Ends is not { } ends)
            return null;

        var pods = change.Pods.Where(pod => pod.Attachment == ends.Source).ToArray();
        var target = ends.Connection.Target;
        string[] facts =
        [
            .. pods.SelectMany(pod => pod.Set).Where(answer => answer.Address == target).Select(answer => $"{answer}"),
            .. pods.SelectMany(pod => pod.Evicted).Where(key => key.Address == target).Select(key => $"{key.Address} for {key.Name} was evicted"),
        ];
        var link = CauseLink.Of(flip.Event);
        return new CauseChain([facts.Length == 0 ? link : link with { Text = string.Join("; ", facts) }], null);
    }
}
