using System.Collections.Immutable;
using System.Globalization;
using System.Net.Sockets;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Entities;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Microsoft.Extensions.Logging;

namespace Fabric.Diagnosis.Agent;

/// <summary>Records the changes of the node's own links, addresses, routes and neighbors, and its links' errors. Lives on the event loop.</summary>
internal sealed class HostMonitor(Func<NodeState> state, EvidenceRecorder recorder, TimeProvider time, ILogger<HostMonitor> log) : IAgentPart
{
    /// <summary>For each kind and interval, so that a routing daemon's churn neither fills the journal nor hides a link's change.</summary>
    private const int MaxChanges = 32;

    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(30), s_batchPause = TimeSpan.FromMilliseconds(250);

    private readonly HostChanges _changes = new(prefix => state().Bridge.Configured?.ClusterCidrs.Any(pods => pods.Contains(prefix)) == true);
    private readonly Dictionary<HostChangeKind, int> _recorded = [];
    private Dictionary<string, long> _errors = [];

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            using var events = new NetworkEvents();
            (await Task.Run(ListAll, cancellationToken)).ForEach(known => _changes.Apply(known, default));
            await TaskGroup.RunAsync(token => [FollowAsync(events, token), CountErrorsAsync(token)], cancellationToken);
        }
        catch (Exception e) when (e is NetlinkException or SystemCallException or IOException)
        {
            log.LogWarning("changes of the node's links and routes are not recorded for fabric why: {Reason}", e.Message);
            await Task.Delay(Timeout.InfiniteTimeSpan, time, cancellationToken);
        }
    }

    private static List<NetworkNotification> ListAll()
    {
        using var host = RouteNetlink.Open();
        AddressFamily[] families = Socket.OSSupportsIPv6 ? [AddressFamily.InterNetwork, AddressFamily.InterNetworkV6] : [AddressFamily.InterNetwork];
        object[] all =
        [
            .. host.ListLinks(), .. host.ListAddresses(), .. families.SelectMany(family => host.ListRoutes(family)),
            .. families.SelectMany(family => host.ListNeighbours(family)),
        ];
        return [.. all.Select(subject => new NetworkNotification(subject, IsRemoval: false))];
    }

    /// <summary>The receive errors, the overruns of the receive ring, and the transmit errors of each link (proc_net(5)).</summary>
    private static Dictionary<string, long> ReadErrors(HashSet<string> links) => File.ReadLines("/proc/net/dev").Select(line => line.Split(':', 2))
        .Where(parts => links.Contains(parts[0].Trim()))
        .ToDictionary(parts => parts[0].Trim(), parts => parts[1].Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Where((_, column) => column is 2 or 4 or 10).Sum(count => long.Parse(count, CultureInfo.InvariantCulture)));

    private async Task FollowAsync(NetworkEvents events, CancellationToken cancellationToken)
    {
        while (true)
        {
            // After an overrun, the list shows what has changed, except for routes: it has every one of them.
            var batch = await events.ReadAsync(cancellationToken) ?? (await Task.Run(ListAll, cancellationToken)).FindAll(e => e.Subject is not Route);
            foreach (var change in batch.Select(e => _changes.Apply(e, time.GetUtcNow())).OfType<HostChange>())
                Record(change);
            await Task.Delay(s_batchPause, time, cancellationToken);
        }
    }

    private async Task CountErrorsAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var links = _changes.LinkNames.ToHashSet();
            var errors = await Task.Run(() => ReadErrors(links), cancellationToken);
            _recorded.Clear();
            foreach (var (link, count) in errors.Where(link => link.Value > _errors.GetValueOrDefault(link.Key, long.MaxValue)))
                Record(new HostChange(time.GetUtcNow(), HostChangeKind.LinkErrors, link) { Value = count - _errors[link] });
            _errors = errors;
            await Task.Delay(s_interval, time, cancellationToken);
        }
    }

    private void Record(HostChange change)
    {
        if ((_recorded[change.Kind] = _recorded.GetValueOrDefault(change.Kind) + 1) <= MaxChanges)
            recorder.Add(change);
    }
}
