using System.Collections.Immutable;
using Fabric.Bgp;
using Fabric.Bgp.Agent;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Simulation;

/// <summary>An FRR that accepts every configuration, and whose sessions are all established.</summary>
internal sealed class SimulatedBgpSpeaker : IBgpSpeaker
{
    private FrrState _running = FrrState.Parse("");

    public static BgpOptions Options { get; } = new(BgpSpeakerKind.Frr, "/frr", 179);

    public BgpPlan Applied { get; private set; } = BgpPlan.None;

    public bool IsDown { get; set; }

    public int Calls { get; private set; }

    /// <summary>Gives an agent BGP, with this speaker.</summary>
    public void AddTo(IServiceCollection services) => services
        .AddBgpReconciler().AddSingleton<BgpJournal>().AddSingleton<IBgpSpeaker>(this).AddSingleton(_ => TaskScheduler.FromCurrentSynchronizationContext());

    public Task<ImmutableArray<string>> ApplyAsync(BgpPlan plan, ImmutableArray<BgpExport> previousExports, bool isAudit, CancellationToken cancellationToken)
    {
        Call();
        // The real speaker's own work, for the benchmark.
        var desired = new FrrConfiguration(plan, previousExports);
        _ = FrrChanges.Compute(_running, desired).ToList();
        (_running, Applied) = (FrrState.Parse(desired.BgpdFile()), plan);
        return Task.FromResult(ImmutableArray<string>.Empty);
    }

    public Task<ImmutableArray<BgpSession>> ReadSessionsAsync(ImmutableArray<BgpNeighbor> neighbors, CancellationToken cancellationToken)
    {
        Call();
        return Task.FromResult<ImmutableArray<BgpSession>>(
            [.. neighbors.Select(n => new BgpSession(n.Name, n.Key, n.PeerAsn, n.LocalAsn, BgpSession.Established, null, null, 0, [], default))]);
    }

    public void Dispose()
    {
    }

    private void Call()
    {
        Calls++;
        if (IsDown)
            throw new BgpSpeakerException("FRR does not answer");
    }
}
