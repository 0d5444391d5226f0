using System.Collections.Immutable;
using Fabric.Diagnosis.Causes;

namespace Fabric.Diagnosis;

/// <summary>Chooses the explanation of a failure. This table is the only place where hypotheses meet.</summary>
internal static class Precedence
{
    /// <summary>The first that is confirmed wins. A cause comes before its effects, and a direct observation before an inference.</summary>
    public static ImmutableArray<Hypothesis> Table { get; } =
    [
        // The name.
        new ForeignResolver(), new UnknownService(), new ServiceAlias(), new UnreadyHeadlessService(), new FailingUpstream(), new FailingSearchDomain(),
        new UnknownToResolver(), new NodeResolver(), new HostAliases(), new OtherAnswer(),

        // The Service's pods.
        new RefusedAttachment(), new UnscheduledPod(), new WorkloadWithoutPods(), new CrashedEndpoint(), new UnstartedPod(), new FailingReadinessProbe(),
        new SelectorMismatch(), new EndpointStates(),

        // What drops or diverts the packets.
        new PodRouting(), new HostPortDenial(), new RouteConflict(), new FirewallRule(), new LinkDown(), new AddressRemoved(), new NeighborMoved(),
        new NodeRoute(), new RouteChange(), new MtuChange(), new PacketLoss(), new UncarriedPackets(),

        // The server.
        new HeadlessPort(), new BoundElsewhere(), new OtherProtocol(), new WideSelector(), new WrongTargetPort(), new TerminatingPod(), new ExitedContainer(),
        new RemovedPod(), new IcmpError(), new StartingPod(), new ChangedPort(), new FullAcceptQueue(), new ServerNotReading(), new FullReceiveBuffer(),
        new ReversePathFilter(),

        // Above the transport.
        new WrongProtocol(), new BadCertificate(), new TlsAlert(), new ApplicationError(),

        // The client.
        new RedirectedInPod(), new SourcePortsUsed(), new HttpProxy(), new Localhost(), new UnsentPackets(), new OtherDestination(),

        // The way beyond the node.
        new SmallPathMtu(), new IdleTimeout(), new ResetSource(), new LostReplies(), new DroppedOnNode(), new SilentNextHop(), new PinnedNeighbor(),
        new MissingNat64(),
        new SharedLimit(), new NodeNotAdmitted(), new NoIpv6(), new UnmasqueradedSource(), new LastRouter(),

        // These confirm nothing.
        new StackCounters(), new Surroundings(), new PolicyDenial(), new NodeTrouble(), new ServerRestart(),
    ];

    /// <returns>The explained failure, or the failure with what is known about it. Without a failure, null unless a hypothesis finds one.</returns>
    public static async Task<(Finding? Finding, List<Verdict> Verdicts)> ChooseAsync(Case c)
    {
        var (verdicts, confirmed) = (new List<Verdict>(), (Finding?)null);
        foreach (var hypothesis in Table.Where(hypothesis => hypothesis.MayExplain(c.Symptom)))
        {
            var verdict = await hypothesis.TestAsync(c);
            // A finding with a reason of its own says all. One that only adds an inference needs the observations too.
            if (verdict is Finding { IsRestated: true } restated && confirmed is null)
                return (restated with { Explanation = hypothesis.Name }, []);
            if (verdict is Finding finding)
                confirmed ??= finding with { Explanation = hypothesis.Name };
            else if (verdict is not null)
                verdicts.Add(verdict);
        }
        if (c.IsWithoutFailure)
            return (null, verdicts);
        var best = confirmed ?? c.Failure;
        var excluded = verdicts.OfType<RuledOut>().Select(cause => cause.What).ToList();
        var evidence = best.Evidence.Union(verdicts.OfType<Observation>().SelectMany(observation => observation.Sentences));
        return (best with
        {
            Evidence = [.. confirmed is null && excluded.Count > 0 ? evidence.Append($"Ruled out: {string.Join("; ", excluded)}.") : evidence],
            NotChecked = confirmed is null && c.IsOngoing ? [.. verdicts.OfType<NotChecked>().Select(open => open.What).Distinct()] : [],
        }, verdicts);
    }
}
