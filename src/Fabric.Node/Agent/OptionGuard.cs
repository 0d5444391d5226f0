using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Messages.Cni;
using Microsoft.Extensions.Logging;

namespace Fabric.Node.Agent;

/// <summary>Stops a rollout of options that would cut the node off. The agent runs with the previous values, and fails its readiness probe.</summary>
/// <remarks>CNI STATUS is not affected, because pods can still be attached. Lives on the event loop.</remarks>
/// <param name="api">Null outside Kubernetes.</param>
internal sealed class OptionGuard(NodeOptions desired, NodeProjection projection, StateDirectory directory, IKubernetesReader? api, TimeProvider time,
    ILogger<OptionGuard> log)
    : IStatusSource
{
    private static readonly TimeSpan ApiTimeout = TimeSpan.FromSeconds(5);

    private readonly string? _previousStore = directory.LastClusterStore;
    private OptionReview _review = new(desired, []);
    private ObservedClusterSettings _observed = new();
    private ClusterLink? _cluster;
    private string[] _logged = [];
    private bool _hasReadStore;

    /// <summary>The cluster settings that show a previously refused option value to be correct. Set when <see cref="RunAsync"/> returns.</summary>
    public ObservedClusterSettings? ConfirmedSettings { get; private set; }

    /// <param name="confirmed">The cluster settings that made the previous run in this process restart, or null.</param>
    /// <returns>The options to run with.</returns>
    public async Task<NodeOptions> ReviewAsync(ObservedClusterSettings? confirmed, CancellationToken cancellationToken)
    {
        _observed = new ObservedClusterSettings(confirmed?.Overlay, confirmed?.ServiceRanges ?? await ReadServiceRangesAsync(cancellationToken));
        _review = OptionReview.Of(desired, projection.State, _observed);
        if (_review.Effective.ServiceCidrs == desired.ServiceCidrs)
            TrySave("the value of --service-cidr", () => directory.SaveServiceCidrs(desired.ServiceCidrs));
        LogFaults();
        return _review.Effective;
    }

    /// <summary>Returns when the agent must restart, because the cluster turns out to use a value that was refused.</summary>
    public Task RunAsync(ClusterLink cluster, CancellationToken cancellationToken)
    {
        _cluster = cluster;
        return TaskGroup.RunAsync(token => [WatchOverlayAsync(cluster, token), WatchServiceRangesAsync(token)], cancellationToken);
    }

    /// <summary>Makes the readiness probe fail while there is a problem with an option.</summary>
    public Readiness ApplyToReadiness(Readiness readiness) =>
        Faults() is [_, ..] faults ? new Readiness((int)CniErrorCode.NotAvailable, string.Join("; ", faults)) : readiness;

    public AgentStatus AddTo(AgentStatus status) => Faults() is [_, ..] faults
        ? status.WithConditions(faults).WithObjectCondition(new NodeCondition("OptionsAccepted", IsTrue: false, "Refused", string.Join("; ", faults)))
        : status;

    private string[] Faults()
    {
        // A new node has no previous overlay to fall back to, so it may run with one that differs from the cluster's.
        var overlay = _cluster?.Overlay is { } clusterOverlay && !projection.State.Tunnels.IsEmpty
            ? OptionReview.OverlayFault(_review.Effective, clusterOverlay)
            : null;
        return
        [
            .. _review.Refusals.Select(refusal => $"{refusal}. The previous value stays in effect"),
            .. new[] { overlay, OptionReview.ClusterCidrFault(desired, projection.State), StoreFault() }.OfType<string>(),
        ];
    }

    /// <summary>Reports a changed store address until it responds. A node is ready without its store, so a typo would roll out to all nodes.</summary>
    private string? StoreFault() => _hasReadStore || _previousStore is null || _previousStore == desired.ClusterStore.ToString() ? null
        : $"the new cluster-store={desired.ClusterStore} has not answered yet: make it reachable, or go back to {_previousStore}";

    private void SaveStoreAddress()
    {
        _hasReadStore = true;
        TrySave("the cluster store's address", () => directory.SaveClusterStore(desired.ClusterStore.ToString()));
    }

    private void TrySave(string what, Action save)
    {
        try
        {
            save();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            log.LogWarning("{What} could not be saved: {Reason}", what, e.Message);
        }
    }

    private void LogFaults()
    {
        var faults = Faults();
        foreach (var fault in faults.Except(_logged))
            log.LogError("the readiness probe fails: {Reason}", fault);
        _logged = faults;
    }

    private Task WatchOverlayAsync(ClusterLink cluster, CancellationToken cancellationToken) => cluster.Changes.UntilAsync(() =>
    {
        if (!_hasReadStore && cluster is { Overlay: not null, StoreFault: null })
            SaveStoreAddress();
        LogFaults();
        return cluster.Overlay != _observed.Overlay && TryAcceptRefused(_observed with { Overlay = cluster.Overlay });
    }, cancellationToken);

    private async Task WatchServiceRangesAsync(CancellationToken cancellationToken)
    {
        var backoff = new Backoff(ApiTimeout, TimeSpan.FromMinutes(1));
        ImmutableArray<Cidr>? ranges;
        do
        {
            var isRefused = _review.Effective.ServiceCidrs != desired.ServiceCidrs;
            await Task.Delay(isRefused ? backoff.Next() : Timeout.InfiniteTimeSpan, time, cancellationToken);
            ranges = await ReadServiceRangesAsync(cancellationToken);
        }
        while (!TryAcceptRefused(_observed with { ServiceRanges = ranges }));
    }

    private bool TryAcceptRefused(ObservedClusterSettings observed)
    {
        _observed = observed;
        if (OptionReview.Of(desired, projection.State, observed).Refusals.Length >= _review.Refusals.Length)
            return false;
        log.LogInformation("the changed options match the cluster: the agent restarts to apply them");
        ConfirmedSettings = observed;
        return true;
    }

    /// <returns>Null if the API server does not answer.</returns>
    private async Task<ImmutableArray<Cidr>?> ReadServiceRangesAsync(CancellationToken cancellationToken)
    {
        if (api is null || !OptionReview.NarrowsServiceCidrs(desired, projection.State) || directory.HasAcceptedServiceCidrs(desired.ServiceCidrs))
            return [];
        using var deadline = new CancellationTokenSource(ApiTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            return await ServiceRanges.ReadAsync(api, linked.Token);
        }
        catch (Exception e) when (e is KubernetesException || e is OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }
}
