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

/// <summary>The API server's endpoints as the node's journal of Services has them.</summary>
/// <remarks>The Service by which pods reach it may be one that only this agent serves. Any thread.</remarks>
/// <param name="nodeJournal">The path of the node's journal, which need not exist.</param>
internal sealed class KnownApiServers(string nodeJournal, TimeProvider time)
{
    /// <summary>Asked again and again while no server answers, and the journal may be large.</summary>
    private static readonly TimeSpan ReadAgainAfter = TimeSpan.FromMinutes(1);

    private (ImmutableArray<IPEndPoint> Servers, long At)? _read;

    /// <returns>Nothing if the journal does not know any.</returns>
    public async Task<ImmutableArray<IPEndPoint>> ReadAsync(CancellationToken cancellationToken)
    {
        if (_read is not { } read || time.GetElapsedTime(read.At) >= ReadAgainAfter)
            _read = read = (await ReadJournalAsync(cancellationToken), time.GetTimestamp());
        return read.Servers;
    }

    /// <summary>The place with these endpoints behind the address that it was configured with.</summary>
    public KubernetesPlace Behind(KubernetesPlace place) => place with { Servers = ReadAsync };

    private async Task<ImmutableArray<IPEndPoint>> ReadJournalAsync(CancellationToken cancellationToken)
    {
        try
        {
            var past = await ServiceHistory.AtAsync(nodeJournal, null, cancellationToken);
            return [.. past.State.Frontends.Where(f => (f.Namespace, f.Name, f.Protocol) == ("default", "kubernetes", PortRange.Tcp))
                .SelectMany(f => f.Endpoints).Select(e => new IPEndPoint(e.Address.ToNet(), e.Port)).Distinct()];
        }
        catch (Exception e) when (e is HistoryException or JournalException)
        {
            // Whoever needs the journal itself says what is wrong with it.
            return [];
        }
    }
}

/// <summary>Without kube-proxy, the API server's ClusterIP works only while the bridge has its flows.</summary>
internal sealed class ApiServerStart : IStartStep
{
    public KubernetesPlace Adjust(KubernetesPlace place, RawOptions raw, TimeProvider time) =>
        new KnownApiServers(Path.Combine(raw.Text("state-dir")!, StateDirectory.JournalName), time).Behind(place);
}
