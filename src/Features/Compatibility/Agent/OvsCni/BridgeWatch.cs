using System.Collections.Immutable;
using Fabric.Ovs.Ovsdb;
using Microsoft.Extensions.Logging;

namespace Fabric.Compatibility.Agent;

/// <summary>Watches OVSDB for the names of all Open vSwitch bridges except filter bridges, regardless of their creator.</summary>
/// <remarks>
/// It has its own session, which monitors two columns. So it is independent of the agent's main session, and works while that one waits for ovs-vswitchd.
/// While ovsdb-server is down, the last names stay valid, because its restart does not add or remove bridges. Lives on the event loop.
/// </remarks>
/// <param name="database">unix: and the absolute path of the database's socket.</param>
public sealed class BridgeWatch(string database, TimeProvider time, ILogger<BridgeWatch> log)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>Shortens the reconnect backoff, so that the watch resumes soon after ovsdb-server restarts.</summary>
    private static readonly OvsdbClientOptions s_options = new() { MaxBackoff = TimeSpan.FromSeconds(1) };

    private string? _fault;

    /// <summary>Null until the database has been read for the first time.</summary>
    public ImmutableSortedSet<string>? Names { get; private set; }

    /// <summary>Called on the loop when <see cref="Names"/> has changed.</summary>
    public Action? Changed { get; set; }

    /// <summary>Watches until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                await WatchAsync(cancellationToken);
            }
            catch (OvsdbException e)
            {
                if (_fault != e.Message)
                    log.LogWarning("the bridges of Open vSwitch can't be watched, so the node's resources are not updated: {Reason}", e.Message);
                _fault = e.Message;
            }
            await Task.Delay(RetryDelay, time, cancellationToken);
        }
    }

    private async Task WatchAsync(CancellationToken cancellationToken)
    {
        await using var client = await OvsdbClient.ConnectAsync(database, "Open_vSwitch", time, s_options, cancellationToken);
        await using var monitor = await client.MonitorAsync([new OvsdbMonitorTable("Bridge", ["name", "external_ids"])], cancellationToken);
        using var changes = monitor.Subscribe();
        while (await changes.Events.WaitToReadAsync(cancellationToken))
        {
            // The individual events do not matter: the snapshot is newer than all of them.
            while (changes.Events.TryRead(out _))
            {
            }
            if (monitor.IsCurrent)
                ApplySnapshot(monitor.Snapshot);
        }
    }

    private void ApplySnapshot(OvsdbSnapshot snapshot)
    {
        _fault = null;
        var names = snapshot["Bridge"].Values.Where(b => b["external_ids"][FilterBridge.ZoneId] is null)
            .Select(b => b["name"].Text).OfType<string>().ToImmutableSortedSet(StringComparer.Ordinal);
        if (Names is { } before && before.SetEquals(names))
            return;
        Names = names;
        Changed?.Invoke();
    }
}
