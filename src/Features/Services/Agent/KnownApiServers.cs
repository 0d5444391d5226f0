using System.Collections.Immutable;
using System.Net;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.History;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>The API server's endpoints as recorded in the node's Services journal.</summary>
/// <remarks>This agent may be the only proxy for the Service by which pods reach the API server. Callable from any thread.</remarks>
/// <param name="nodeJournal">The path of the node's journal, which need not exist.</param>
internal sealed class KnownApiServers(string nodeJournal, TimeProvider time)
{
    /// <summary>The endpoints are requested repeatedly while no server responds, and the journal may be large.</summary>
    private static readonly TimeSpan CacheLifetime = TimeSpan.FromMinutes(1);

    private (ImmutableArray<IPEndPoint> Servers, long At)? _cache;

    /// <returns>Empty if the journal records no endpoints.</returns>
    public async Task<ImmutableArray<IPEndPoint>> ReadAsync(CancellationToken cancellationToken)
    {
        if (_cache is not { } cached || time.GetElapsedTime(cached.At) >= CacheLifetime)
            _cache = cached = (await ReadJournalAsync(cancellationToken), time.GetTimestamp());
        return cached.Servers;
    }

    /// <summary>Returns the API connection settings with these endpoints as fallbacks for the configured address.</summary>
    public KubernetesTarget ApplyTo(KubernetesTarget target) => target with { Servers = ReadAsync };

    private async Task<ImmutableArray<IPEndPoint>> ReadJournalAsync(CancellationToken cancellationToken)
    {
        try
        {
            var past = await ServiceHistory.AtAsync(nodeJournal, null, cancellationToken);
            return [.. past.State.Frontends.Where(f => (f.Namespace, f.Name, f.Protocol) == ("default", "kubernetes", PortRange.Tcp))
                .SelectMany(f => f.Endpoints).Select(e => new IPEndPoint(e.Address.ToIPAddress(), e.Port)).Distinct()];
        }
        catch (Exception e) when (e is HistoryException or JournalException)
        {
            // The components that depend on the journal report its errors.
            return [];
        }
    }
}

/// <summary>Gives the API client the recorded endpoints. Without kube-proxy, the API server's ClusterIP works only while the bridge has its flows.</summary>
internal sealed class ApiServerStartStep : IStartStep
{
    public KubernetesTarget AdjustApiTarget(KubernetesTarget target, RawOptions raw, TimeProvider time) =>
        new KnownApiServers(Path.Combine(raw.Text("state-dir")!, StateDirectory.JournalName), time).ApplyTo(target);
}
